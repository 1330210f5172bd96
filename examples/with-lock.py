#!/usr/bin/env python3
# A lock wrapper for the chaos harness. Like flock, it acquires a lock, runs its
# arguments and releases the lock. It locks only the first node, and needs the
# Python package redis. Run this in the repository's top directory:
#
#   go run ./chaos -scenario crashed-holder -command examples/with-lock.py

import os
import subprocess
import sys

import redis

node = redis.Redis.from_url(os.environ["REDLOCK_NODES"].split(",")[0])
ttl = int(os.environ["REDLOCK_TTL_MS"]) / 1000
with node.lock(os.environ["REDLOCK_NAME"], timeout=ttl):
    sys.exit(subprocess.call(sys.argv[1:]))
