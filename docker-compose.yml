# Five independent Redis masters on 127.0.0.1:7101 to 7105:
#
#   docker-compose up -d        (or: docker compose up -d)
#   docker-compose down -v      (deletes their data too)
#
# The settings are those of a master that votes on locks, for production too.
# What is not: five masters on one machine share its power, its disk and its
# clock. Give each a machine of its own, and no replica that takes over: a
# replica that lacks the last writes has forgotten locks that are held.

x-master: &master
  # Any image with redis-server as its entry point and redis-cli, glibc rather
  # than musl if the chaos suite is to skew its clock.
  image: ${REDLOCK_IMAGE:-redis:8}
  command:
    - --dir
    - /data
    # A master that restarts must still know the locks it granted, or a second
    # client gets a quorum while the first still holds: every write is on disk
    # before it is answered.
    - --appendonly
    - "yes"
    - --appendfsync
    - always
    # Also while the log is being rewritten (no: do not leave fsync out).
    - --no-appendfsync-on-rewrite
    - "no"
    # A log whose end is missing may lack granted locks. Rather than start
    # without them, stay away until somebody has looked at it.
    - --aof-load-truncated
    - "no"
    # Snapshots would only repeat the log.
    - --save
    - ""
    # When memory is full refuse new locks. Any other policy deletes keys, that
    # is, locks that are held.
    - --maxmemory
    - 128mb
    - --maxmemory-policy
    - noeviction
    # No password: the ports below are open to this machine only.
    - --protected-mode
    - "no"
  # Safe only because nothing is forgotten. A master that comes back without its
  # keys (no append-only log, a new volume) must stay away for at least the
  # longest TTL in use. Without a log, set the restart guard on every client
  # (-restart-guard, Options.RestartGuard), which enforces that delay.
  restart: unless-stopped
  healthcheck:
    # -e: an error reply, as while the log is being loaded, is a failure.
    test: ["CMD", "redis-cli", "-e", "ping"]
    interval: 1s
    timeout: 1s
    retries: 30

services:
  redis1:
    <<: *master
    ports: ["127.0.0.1:7101:6379"]
    volumes: ["data1:/data"]
  redis2:
    <<: *master
    ports: ["127.0.0.1:7102:6379"]
    volumes: ["data2:/data"]
  redis3:
    <<: *master
    ports: ["127.0.0.1:7103:6379"]
    volumes: ["data3:/data"]
  redis4:
    <<: *master
    ports: ["127.0.0.1:7104:6379"]
    volumes: ["data4:/data"]
  redis5:
    <<: *master
    ports: ["127.0.0.1:7105:6379"]
    volumes: ["data5:/data"]

# One each: masters that share data are one master. They outlive the containers.
volumes:
  data1:
  data2:
  data3:
  data4:
  data5:
