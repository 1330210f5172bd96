# An image for a job that runs under a lock. As process 1, redlock forwards signals and reaps
# the job's orphans.
FROM golang:1.26 AS redlock
RUN CGO_ENABLED=0 go install github.com/quorumlock/redlock/cmd/redlock@latest

FROM debian:stable-slim
# The slim image has no CA certificates, which rediss:// needs to verify a public CA.
COPY --from=redlock /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=redlock /go/bin/redlock /usr/local/bin/redlock
COPY run /opt/settle/run
# At least the longest -ttl of any client (default 30s).
ENV REDLOCK_RESTART_GUARD=30s
ENTRYPOINT ["redlock"]
CMD ["run", "settle", "/opt/settle/run"]
