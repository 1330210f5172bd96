# Five independent Redis masters on 127.0.0.1:7101 to 7105:
#
#   docker-compose up -d        (or: docker compose up -d)
#   docker-compose down -v      (deletes their data too)
#
# For production, see examples/deploy/redis.conf, which adds passwords. Give each
# master its own machine and no failover, because a replica can lack recent locks.

x-master: &master
  # Any image with redis-cli, and with redis-server as its entry point. The chaos
  # suite can skew its clock only if it uses glibc. Never lower the minor version:
  # an older Redis may be unable to load the data.
  image: ${REDLOCK_IMAGE:-redis:8.12}
  command:
    - --dir
    - /data
    # Sync each write before replying. A master that loses a key in a restart can
    # grant the lock to a second client.
    - --appendonly
    - "yes"
    - --appendfsync
    - always
    # Keep syncing while the append-only file is rewritten.
    - --no-appendfsync-on-rewrite
    - "no"
    # Refuse to start from a truncated file, which may lack locks.
    - --aof-load-truncated
    - "no"
    # The append-only file makes snapshots unnecessary.
    - --save
    - ""
    # Refuse new locks when memory is full. Other policies evict held locks.
    - --maxmemory
    - 128mb
    - --maxmemory-policy
    - noeviction
    # There is no password, so the ports are bound to loopback.
    - --protected-mode
    - "no"
  # The data persists, so any number of masters may restart at once.
  restart: unless-stopped
  healthcheck:
    # With -e, an error reply such as LOADING fails the check.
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

# Each master needs its own volume.
volumes:
  data1:
  data2:
  data3:
  data4:
  data5:
