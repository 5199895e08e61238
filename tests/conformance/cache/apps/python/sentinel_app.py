"""redis-py, configured for Sentinel, follows a failover."""

import contextlib
import os

import redis
from common import expect, passed, request, until


def main():
    login = {"username": os.environ["REDIS_USER"], "password": os.environ["REDIS_PASSWORD"]}
    addresses = [("127.0.0.1", int(port)) for port in os.environ["REDIS_SENTINEL_PORTS"].split(",")]
    sentinel = redis.Sentinel(addresses, sentinel_kwargs=login, db=1, **login)
    primary, replica = sentinel.master_for("default"), sentinel.slave_for("default")
    primary.set("before", 1)
    until(lambda: replica.get("before"))
    expect(replica.info("replication")["role"], "slave")
    request("failover")

    def write():
        with contextlib.suppress(redis.ConnectionError, redis.TimeoutError):
            return primary.set("after", 2)

    until(write)
    expect(primary.mget("before", "after"), [b"1", b"2"])
    passed("redis")
