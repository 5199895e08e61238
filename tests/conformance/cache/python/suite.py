"""redis-py: RESP2, RESP3, TLS, and as a client of a cluster. Also coredis, which checks the server's version.

The contract (environment, steps, output) is in ../README.md.
"""

import asyncio
import os
import subprocess
import sys
import threading
import time

import coredis
import redis
from redis.cache import CacheConfig

PORT = int(os.environ["REDIS_PORT"])
IS_CLUSTER = os.environ["REDIS_MODE"] == "auto"
LOGIN = {"username": "nacos", "password": os.environ["REDIS_PASSWORD"]}
TLS = {"ssl": True, "ssl_ca_certs": os.environ["REDIS_CA"]}
CONNECTIONS = {
    "resp2": (redis.Redis, {"protocol": 2}),
    "resp3": (redis.Redis, {"protocol": 3}),
    "tls": (redis.Redis, {"protocol": 3, **TLS}),
    "cluster": (redis.RedisCluster, {"protocol": 3}),
}
# Longest time for one poll.
PATIENCE_S = 20


def until(check):
    end = time.monotonic() + PATIENCE_S
    while not check():
        assert time.monotonic() < end, "it did not happen in time"
        time.sleep(0.02)


def values(client):
    large = os.urandom(1 << 20)
    client.set("greeting", "hello", ex=100)
    assert client.get("greeting") == b"hello"
    assert 0 < client.ttl("greeting") <= 100
    assert client.set("greeting", "no", nx=True) is None
    assert client.incrby("counter", 5) == 5
    client.set("large", large)
    assert client.get("large") == large
    assert client.get("absent") is None


def collections(client):
    client.hset("session", mapping={"user": "bob", "visits": 1})
    assert client.hincrby("session", "visits", 2) == 3
    assert client.hgetall("session") == {b"user": b"bob", b"visits": b"3"}
    client.rpush("jobs", "a", "b", "c")
    assert client.lrange("jobs", 0, -1) == [b"a", b"b", b"c"]
    client.zadd("scores", {"ann": 3, "bob": 1.5})
    assert [tuple(pair) for pair in client.zrange("scores", 0, -1, withscores=True)] == [(b"bob", 1.5), (b"ann", 3)]
    client.sadd("tags", "x", "y")
    assert client.smembers("tags") == {b"x", b"y"}


def expiry(client):
    client.set("brief", "1", px=50)
    until(lambda: client.get("brief") is None)


def pipeline(client):
    with client.pipeline(transaction=False) as sent:
        for number in range(1000):
            sent.set(f"key:{number}", number)
            sent.get(f"key:{number}")
        assert sent.execute()[1::2] == [str(number).encode() for number in range(1000)]
    # More replies than a server keeps for a client. They are not read before the last command is sent.
    client.set("large", "x" * 4096)
    with client.pipeline(transaction=False) as sent:
        for _ in range(40_000):
            sent.get("large")
        assert {len(value) for value in sent.execute()} == {4096}


def scan(client):
    """Finds the keys of pipeline."""
    assert len(set(client.scan_iter("key:*", count=100))) == 1000


def transaction(client):
    with client.pipeline(transaction=True) as sent:
        sent.set("{t}a", 1)
        sent.incr("{t}a")
        assert sent.execute()[1] == 2
    with client.pipeline(transaction=True) as sent:
        sent.watch("{t}a")
        client.set("{t}a", "changed")
        sent.multi()
        sent.set("{t}a", "lost")
        try:
            sent.execute()
            raise AssertionError("a watched key has changed")
        except redis.WatchError:
            pass
    assert client.get("{t}a") == b"changed"


def subscribe(client):
    subscriber = client.pubsub(ignore_subscribe_messages=True)
    subscriber.psubscribe("news.*")
    assert subscriber.get_message(timeout=5) is None
    client.publish("news.today", "hello")
    message = subscriber.get_message(timeout=5)
    assert message and (message["channel"], message["data"]) == (b"news.today", b"hello"), message
    subscriber.close()


def wait(client):
    timer = threading.Timer(0.1, lambda: client.lpush("queue", "job"))
    timer.start()
    assert tuple(client.blpop("queue", timeout=10)) == (b"queue", b"job")
    timer.join()
    assert client.blpop("queue", timeout=1) is None


def script(client):
    add = client.register_script("return redis.call('INCRBY', KEYS[1], ARGV[1])")
    assert add(keys=["{s}sum"], args=[5]) == 5
    assert add(keys=["{s}sum"], args=[2]) == 7


def lock(client):
    held, wanted = client.lock("orders", timeout=30), client.lock("orders", timeout=0.2)
    assert held.acquire()
    assert not wanted.acquire(blocking=False)
    held.extend(30)
    held.release()
    assert wanted.acquire(blocking_timeout=10)
    # Its owner does not release it, but its time ends.
    assert held.acquire(blocking_timeout=10)
    held.release()


def restart(client):
    subscriber = client.pubsub(ignore_subscribe_messages=True)
    subscriber.subscribe("after")
    subscriber.get_message(timeout=5)
    subprocess.run(os.environ["REDIS_RESTART"], shell=True, check=True)

    def back():
        try:
            client.publish("after", "back")
            message = subscriber.get_message(timeout=0.1)
        except redis.ConnectionError:
            return False
        return message and message["data"] == b"back"

    until(back)
    subscriber.close()


STEPS = (values, collections, expiry, pipeline, scan, transaction, subscribe, wait, script, lock, restart)


def login(connect, options):
    try:
        connect("127.0.0.1", PORT, username="nacos", password="wrong", **options).get("a")
    except (redis.RedisError, redis.RedisClusterException) as error:
        assert "invalid username-password pair" in str(error), error
    else:
        raise AssertionError("a wrong password was accepted")


def client_cache(connect, options, writer):
    reader = connect("127.0.0.1", PORT, **LOGIN, **options, cache_config=CacheConfig())
    writer.set("cached", "old")
    assert reader.get("cached") == b"old"
    hits = writer.info("stats")["keyspace_hits"]
    assert reader.get("cached") == b"old"
    assert writer.info("stats")["keyspace_hits"] == hits, "the second read has reached the server"
    writer.set("cached", "new")
    until(lambda: reader.get("cached") == b"new")
    reader.close()


def field_expiry(connect):
    async def expire():
        async with connect(host="127.0.0.1", port=PORT, **LOGIN) as client:
            await client.hset("cart", {"brief": 1, "lasting": 2})
            assert list(await client.hexpire("cart", 100, ["lasting"])) == [1]
            assert 0 < (await client.httl("cart", ["lasting"]))[0] <= 100
            await client.hpexpire("cart", 50, ["brief"])
            while await client.hgetall("cart") != {b"lasting": b"2"}:
                await asyncio.sleep(0.02)

    asyncio.run(asyncio.wait_for(expire(), PATIENCE_S))


def run(connection, step, *arguments, library=f"redis-py {redis.__version__}"):
    line = f"step {library} {connection} {step.__name__}"
    try:
        step(*arguments)
    except Exception as error:  # each step reports its own
        print(f"{line} fail {type(error).__name__}: {' '.join(str(error).split())}", flush=True)
        return 1
    print(f"{line} ok", flush=True)
    return 0


def main():
    failed = 0
    for connection, (connect, options) in CONNECTIONS.items():
        if (connection == "cluster") != IS_CLUSTER:
            continue
        failed += run(connection, login, connect, options)
        client = connect("127.0.0.1", PORT, **LOGIN, **options)
        for step in STEPS:
            failed += run(connection, step, client)
        if options["protocol"] == 3:
            failed += run(connection, client_cache, connect, options, client)
    connection, connect = ("cluster", coredis.RedisCluster) if IS_CLUSTER else ("resp3", coredis.Redis)
    failed += run(connection, field_expiry, connect, library=f"coredis {coredis.__version__}")
    return 1 if failed else 0


sys.exit(main())
