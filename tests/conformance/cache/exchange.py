"""Exchanges values with other servers, in both directions: `exchange.py SERVER...`, for example `exchange.py redis-server`.

Each type, small and large, goes from the other server to the cache and back: by DUMP and RESTORE, and in the files of a stopped
server (append-only directory, dump.rdb). TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import os
import random
import sys
import tempfile
import time

import redis
from launcher import Process, reserve_port, trine_command

ELEMENTS = 5000
FAR = 9_000_000_000_000


def start(command, port, scratch):
    """Starts a server, and waits until it has loaded its keys."""
    server, client = Process(tempfile.mkdtemp(dir=scratch), command), redis.Redis(port=port)
    server.spawn()
    server.wait_for("its keys", lambda: client.dbsize() is not None, redis.ConnectionError)
    return server, client


def fill_stream(client, key, count):
    """Entries with shared and own fields, gaps, groups, and pending entries of which some are deleted."""
    pipe = client.pipeline(transaction=False)
    for number in range(1, count + 1):
        fields = {"n": (-3) ** (number % 42), "text": "x" * (number % 150)} if number % 7 else {number: ""}
        pipe.xadd(key, fields, f"{number}-{number % 3}")
    pipe.xadd(key, {"long": "x" * 20_000})
    pipe.xgroup_create(key, "idle", "$").xgroup_create(key, "busy", 0).xgroup_createconsumer(key, "busy", "new")
    for consumer in ("first", "second"):
        pipe.xreadgroup("busy", consumer, {key: ">"}, count // 3)
    pipe.xclaim(key, "busy", "third", 0, ["2-2"]).xdel(key, "1-1", "100-1").execute()


def stream_content(client, key):
    """Leaves out times, and the numbers of entries read, which the log of Redis 7.0 loses."""
    facts, groups = client.xinfo_stream(key), []
    for group in client.xinfo_groups(key):
        pending = client.xpending_range(key, group["name"], "-", "+", 10**9)
        pending = [(entry["message_id"], entry["consumer"], entry["times_delivered"]) for entry in pending]
        owners = [(it["name"], it["pending"]) for it in client.xinfo_consumers(key, group["name"])]
        groups.append((group["name"], group["last-delivered-id"], pending, owners))
    counters = [facts[name] for name in ("length", "last-generated-id", "max-deleted-entry-id", "entries-added")]
    return client.xrange(key), client.xrevrange(key, count=300), counters, groups


def fill(client):
    """Creates values in all encodings."""
    noise = random.Random(1)
    client.set("number", 12345)
    client.set("text", "hello")
    client.set("repeated", "abc" * 100_000)
    client.set("random", noise.randbytes(100_000))
    client.set("expiring", "x", pxat=FAR)
    client.set("long", "a text of more than 44 bytes, which Redis does not embed")
    client.setbit("bits", 10_000, 1)
    client.rpush("list:packed", "a", 1, 2**40)
    client.sadd("integers:wide", 1, 2**20, 2**40)
    client.xadd("stream:empty", {"a": 1}, maxlen=0, approximate=False)
    for name, count in (("small", 3), ("large", ELEMENTS)):
        words = [f"word{number}" for number in range(count)]
        client.rpush(f"list:{name}", *words, *range(-count, count), "x" * 10_000)
        client.sadd(f"integers:{name}", *range(-count, count))
        client.sadd(f"set:{name}", *words)
        client.zadd(f"zset:{name}", {word: number / 3 for number, word in enumerate(words)} | {"last": float("inf")})
        client.hset(f"hash:{name}", mapping={word: word * 5 for word in words})
        fill_stream(client, f"stream:{name}", count)
        client.pfadd(f"distinct:{name}", *words)
        try:
            client.hset(f"fields:{name}", mapping={word: word for word in words})
            client.execute_command("HPEXPIREAT", f"fields:{name}", FAR, "FIELDS", 2, *words[:2])
        except redis.RedisError:
            client.delete(f"fields:{name}")


def missing_encodings(client):
    """Encodings of a stock server that `fill` has not created."""
    expected = {"string": "int embstr raw", "list": "quicklist", "set": "intset hashtable", "zset": "listpack skiplist", "hash": "listpack hashtable"}
    if not client.info("server")["redis_version"].startswith("7.0."):
        expected |= {"list": "listpack quicklist", "set": "intset listpack hashtable"}
    found = {(client.type(key).decode(), client.object("encoding", key).decode()) for key in client.keys()}
    return sorted({(kind, name) for kind, names in expected.items() for name in names.split()} - found)


def content(client, key):
    kind = client.type(key)
    read = {
        b"string": client.get,
        b"list": lambda key: client.lrange(key, 0, -1),
        b"set": client.smembers,
        b"zset": lambda key: client.zrange(key, 0, -1, withscores=True),
        b"hash": client.hgetall,
        b"stream": lambda key: stream_content(client, key),
    }
    fields = ["HPEXPIRETIME", key, "FIELDS", 3, "word0", "word1", "word2"]
    expiries = client.execute_command(*fields) if key.startswith(b"fields") else None
    return kind, read[kind](key), client.pexpiretime(key), expiries


def exchange(source, target):
    """Copies all keys. Returns the number of keys, and those that the target refuses or gets wrong."""
    target.flushall()
    wrong = []
    keys = sorted(source.keys())
    for key in keys:
        ttl = max(source.pexpiretime(key), 0)
        try:
            target.restore(key, ttl, source.dump(key), absttl=True)
            if content(target, key) != content(source, key):
                wrong.append(f"{key.decode()} differs")
        except redis.ResponseError as error:
            wrong.append(f"{key.decode()}: {error}")
    return len(keys), wrong


def stop(process):
    process.terminate()
    process.wait(60)


def all_content(client):
    return {key: content(client, key) for key in sorted(client.keys())}


def start_ours(data, scratch):
    port = reserve_port()
    command = trine_command("server", "--auth=off", "--cache-cluster=single", f"--data={data}", f"--listen-redis=127.0.0.1:{port}")
    server, client = start(command, port, scratch)
    # A new node serves keys before it has users. Until then, AUTH returns LOADING.
    server.await_ready()
    return server.process, client


def start_theirs(binary, directory, scratch, *options, prefix=()):
    port = reserve_port()
    server, client = start([*prefix, binary, "--save", "", "--dir", directory, *options, "--port", str(port)], port, scratch)
    return server.process, client


def exchange_files(binary, scratch):
    """Lets each server open the files of the other one. Returns the number of keys, and what differs."""
    wrong = []
    for kind, options in (("append-only directory", ("--appendonly", "yes")), ("dump", ())):
        data = tempfile.mkdtemp(dir=scratch)
        directory = f"{data}/cache"
        os.mkdir(directory)
        other, theirs = start_theirs(binary, directory, scratch, *options)
        fill(theirs)
        has_fields = not theirs.info("server").get("valkey_version") and theirs.exists("fields:small")
        if kind == "dump":
            theirs.save()
        else:
            # These commands are in the log after the base.
            theirs.bgrewriteaof()
            while theirs.info("persistence")["aof_rewrite_in_progress"]:
                time.sleep(0.1)
            theirs.rpush("list:small", "later")
        expected = all_content(theirs)
        stop(other)
        for _ in range(2):
            trine, ours = start_ours(data, scratch)
            found = all_content(ours)
            wrong += [f"{kind}: {key.decode()} differs in the cache" for key in expected if found.get(key) != expected[key]]
            ours.transaction(lambda pipe: (pipe.incr("number"), pipe.lpop("list:large")))
            ours.xreadgroup("busy", "later", {"stream:large": ">"}, 5)
            ours.rpush("list:small", "still later")
            expected = all_content(ours)
            stop(trine)
        # Valkey has another format for fields that expire, and Redis before 7.4 has none.
        if not has_fields:
            trine, ours = start_ours(data, scratch)
            ours.delete("fields:small", "fields:large")
            ours.bgrewriteaof()
            expected = all_content(ours)
            while ours.info("persistence")["aof_rewrites"] == 0:
                time.sleep(0.1)
            stop(trine)
        other, theirs = start_theirs(binary, directory, scratch, "--appendonly", "yes")
        found = all_content(theirs)
        wrong += [f"{kind}: {key.decode()} differs after the way back" for key in expected if found.get(key) != expected[key]]
        stop(other)
    return len(expected), wrong


def main():
    failed = False
    with tempfile.TemporaryDirectory() as scratch:
        trine, ours = start_ours(f"{scratch}/data", scratch)
        for binary in sys.argv[1:]:
            other, theirs = start_theirs(binary, scratch, scratch)
            facts = theirs.info("server")
            name = f"{facts.get('server_name', 'redis')} {facts.get('valkey_version', facts['redis_version'])}"
            fill(theirs)
            if missing := missing_encodings(theirs):
                print(f"{name}: no value has the encodings {missing}")
                failed = True
            for direction, source, target in (("to the cache", theirs, ours), ("back", ours, theirs)):
                count, wrong = exchange(source, target)
                # The two servers have different formats for expiring fields, and the cache writes that of Redis.
                refused = [text for text in wrong if text.startswith("fields:") and name.startswith("valkey") and direction == "back"]
                wrong = [text for text in wrong if text not in refused]
                print(f"{name}, {direction}: {count} keys, {len(refused)} refused as expected, {len(wrong)} wrong", *wrong, sep="\n  ")
                failed |= bool(wrong) or count < 15
            stop(other)
            count, wrong = exchange_files(binary, scratch)
            print(f"{name}, files in both directions: {count} keys, {len(wrong)} wrong", *wrong, sep="\n  ")
            failed |= bool(wrong) or count < 15
        stop(trine)
    sys.exit(failed)


if __name__ == "__main__":
    main()
