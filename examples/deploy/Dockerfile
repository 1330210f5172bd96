# An image for a job that runs under a lock. As process 1, redlock forwards signals and reaps
# the job's orphans.
#
#   make dist    (builds redlock:local, which is in no registry)
#   docker build -t settle:1.0 examples/deploy
ARG REDLOCK=redlock:local
ARG BASE=debian:13-slim
FROM $REDLOCK AS redlock

FROM $BASE
# The CLI, its licenses, time zone data and CA certificates. The slim image has no certificates,
# which rediss:// needs, and every host must compute periods from the same time zone data.
COPY --from=redlock / /
COPY run /opt/settle/run
# The prefix must be the same on every client. The ACL of redis.conf needs this one.
ENV REDLOCK_PREFIX=locks:
# At least the longest -ttl of any client (default 30s).
ENV REDLOCK_RESTART_GUARD=30s
# A numeric user lets Kubernetes verify runAsNonRoot.
USER 65532:65532
ENTRYPOINT ["redlock"]
# -timeout stops a job that hangs, which would otherwise keep the lock.
CMD ["run", "-timeout", "2h", "settle", "/opt/settle/run"]
