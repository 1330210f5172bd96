#!/usr/bin/env python3
# A small Redlock, and a driver through which the chaos harness tests it. It
# needs Python 3.10 and the package redis. Run this in the repository's top
# directory:
#
#   go run ./chaos -scenario conformance -parallel 5 -driver examples/redlock-driver.py
#
# To test another library, keep serve and replace the class Lock.

import os
import secrets
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

NODE_TIMEOUT = 0.1  # in seconds

EXTEND = """
if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call("PEXPIRE", KEYS[1], ARGV[2])
"""

RELEASE = """
if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call("DEL", KEYS[1])
"""


class Nodes:
    """Independent Redis servers."""

    def __init__(self, urls: list[str]):
        self.threads = ThreadPoolExecutor(len(urls))
        self.clients = [
            redis.Redis.from_url(
                url,
                socket_timeout=NODE_TIMEOUT,
                socket_connect_timeout=NODE_TIMEOUT,
                retry=Retry(NoBackoff(), retries=0),
            )
            for url in urls
        ]

    def agree(self, *command: str | int) -> bool:
        """Send a command to all nodes at once, and report whether a majority agreed."""

        def vote(client: redis.Redis) -> bool:
            try:
                return bool(client.execute_command(*command))
            except redis.RedisError:
                return False

        return sum(self.threads.map(vote, self.clients)) > len(self.clients) // 2


class Lock:
    """One attempt to hold a lock. All times are in milliseconds."""

    def __init__(self, nodes: Nodes, name: str):
        self.nodes = nodes
        self.name = name
        self.token = secrets.token_hex(16)
        self.valid_until = 0.0

    def acquire(self, ttl: int) -> bool:
        if self._renew(ttl, "SET", self.name, self.token, "NX", "PX", ttl):
            return True

        self.release()  # even a node that did not answer may have set the key
        return False

    def extend(self, ttl: int) -> bool:
        return self._renew(ttl, "EVAL", EXTEND, 1, self.name, self.token, ttl)

    def release(self) -> bool:
        return self.nodes.agree("EVAL", RELEASE, 1, self.name, self.token)

    def remaining(self) -> float:
        return self.valid_until - now()

    def _renew(self, ttl: int, *command: str | int) -> bool:
        start = now()  # the TTL runs while the replies are on their way
        if not self.nodes.agree(*command):
            return False

        drift = ttl * 0.01 + 2
        self.valid_until = start + ttl - drift
        return self.remaining() > 0


def now() -> float:
    return time.monotonic() * 1000


def serve(nodes: Nodes) -> None:
    """Answer the harness's requests, as docs/chaos.md describes."""
    print("@@ ok", flush=True)
    for line in sys.stdin:
        match line.split():
            case ["acquire", name, ttl]:
                lock = Lock(nodes, name)
                reply = "ok" if lock.acquire(int(ttl)) else "held"
            case ["extend", _, ttl]:
                reply = "ok" if lock.extend(int(ttl)) else "error not extended"
            case ["release"]:
                reply = "ok" if lock.release() else "error not released"
            case ["remaining"]:
                reply = f"ok {lock.remaining()}"
            case _:
                reply = "unsupported"
        print("@@", reply, flush=True)


if __name__ == "__main__":
    serve(Nodes(os.environ["REDLOCK_NODES"].split(",")))
