"""Replicates values between the cache and other servers, in both directions: `replicate.py [--quick] SERVER...`, for example `replicate.py redis-server`.

Clients write during the transfer of the keys. Then the connection breaks, and at last the two servers exchange their roles, by hand and back with `FAILOVER`. After each step, all
keys, values, expiry times and function libraries must be equal. The clock of the other server is an hour behind in one run, and an hour ahead in another one,
which needs the package libfaketime. `--quick` leaves out the first run. TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import glob
import itertools
import random
import sys
import tempfile
import threading
import time

import redis
from exchange import all_content, fill, start_ours, start_theirs, stop

PATIENCE = 60
WRITERS = 3
# Seconds by which the clock of the other server differs from that of the cache.
SKEWS = (-3600, 3600)


def library(name, step=1):
    return f"#!lua name={name}\nredis.register_function('{name}', function(keys) return redis.call('INCRBY', keys[1], {step}) end)"


def libraries(client):
    return sorted(map(str, client.function_list(withcode=True)))


def write(client, seed, stopped):
    """Sends random commands whose effect depends on the order, on time or on chance."""
    rng = random.Random(seed)
    # An unknown command would abort its transaction.
    known = {name.decode() for name in client.command_list()}
    while not stopped.is_set():
        pipe = client.pipeline(transaction=rng.random() < 0.2)
        for _ in range(20):
            name, number = rng.randrange(5), rng.randrange(50)
            commands = (
                ("INCR", f"counter{name}"),
                ("APPEND", f"text{name}", "x"),
                ("LPUSH", f"queue{name}", number, "x" * number),
                ("LMOVE", f"queue{name}", f"queue{number % 5}", "LEFT", "RIGHT"),
                ("RPOP", f"queue{name}", 3),
                ("ZINCRBY", f"ranks{name}", 1.5, f"m{number}"),
                ("ZPOPMIN", f"ranks{name}"),
                ("SADD", f"group{name}", number, f"m{number}"),
                ("SPOP", f"group{name}"),
                ("HINCRBY", f"facts{name}", f"f{number}", 3),
                ("SET", f"short{number}", number, "PX", rng.randrange(1, 2000)),
                ("EXPIRE", f"counter{name}", number + 1),
                ("SET", f"lasting{number}", number, "EX", 100_000 + number),
                ("XADD", "stream:small", "MAXLEN", "~", 20 + number, "LIMIT", 500, "*", "n", number),
                ("XADD", "stream:small", "*", f"f{name}", "x" * number * 10),
                ("XTRIM", "stream:large", "MINID", "~", number * 20),
                ("XREADGROUP", "GROUP", "busy", "first", "COUNT", 2, "STREAMS", "stream:small", "stream:large", ">", ">"),
                ("XREADGROUP", "GROUP", "idle", f"c{name}", "NOACK", "STREAMS", "stream:small", ">"),
                ("XAUTOCLAIM", "stream:small", "busy", "second", number, "-", "COUNT", 3),
                ("XACK", "stream:large", "busy", f"{number}-{name}"),
                ("DEL", f"counter{name}"),
                ("FUNCTION", "LOAD", "REPLACE", library(f"add{name}", number)),
                ("FUNCTION", "DELETE", f"add{name}"),
                ("FCALL", f"add{name}", 1, f"counter{name}"),
                ("MSETEX", 2, f"lasting{name}", number, f"lasting{number}", name, "XX", "EX", 100_000),
                ("SET", f"lasting{name}", number, "IFNE", name),
                ("DELEX", f"lasting{number}", "IFNE", number),
                ("EVAL", "redis.call('INCR', KEYS[1]) return redis.call('SADD', KEYS[2], math.random())", 2, f"counter{name}", f"group{name}"),
            )
            pipe.execute_command(*rng.choice([it for it in commands if it[0].lower() in known]))
        pipe.execute(raise_on_error=False)


def wait_until(what, is_done):
    end = time.monotonic() + PATIENCE
    while True:
        try:
            if is_done():
                return
        except redis.BusyLoadingError:
            pass
        if time.monotonic() > end:
            raise SystemExit(f"{what}: not within {PATIENCE} s")
        time.sleep(0.05)


def follow(replica, primary):
    replica.execute_command("REPLICAOF", "127.0.0.1", primary.connection_pool.connection_kwargs["port"])
    wait_until("connection to the primary", lambda: replica.info("replication")["master_link_status"] == "up")


def compare(primary, replica):
    """Returns the number of keys, and those that differ."""
    # Keys that expire during the comparison would differ.
    wait_until("expiry", lambda: not list(primary.scan_iter("short*")))
    for key in primary.scan_iter("counter*"):
        primary.persist(key)
    # In Redis, WAIT covers only the writes of its own connection.
    primary.incr("comparisons")
    if primary.execute_command("WAIT", 1, PATIENCE * 1000) != 1:
        return 0, ["the replica does not confirm"]
    expected, found = ({b"(libraries)": libraries(it), **all_content(it)} for it in (primary, replica))
    return len(expected), [key.decode() for key in expected.keys() | found.keys() if expected.get(key) != found.get(key)]


def replicate(primary, replica):
    """Runs all steps. Returns the results of the comparisons, and how often all keys were sent."""
    fill(primary)
    try:
        replica.execute_command("HTTL", "none", "FIELDS", 1, "a")
    except redis.ResponseError:
        # Redis before 7.4 has no fields that expire.
        primary.delete("fields:small", "fields:large")
    replica.set("old", "must vanish")
    replica.function_load(library("must_vanish"))
    primary.function_load(library("in_snapshot"))
    port = primary.connection_pool.connection_kwargs["port"]
    stopped = threading.Event()
    writers = [threading.Thread(target=write, args=(redis.Redis(port=port), seed, stopped)) for seed in range(WRITERS)]
    for writer in writers:
        writer.start()
    follow(replica, primary)
    time.sleep(1)
    stopped.set()
    for writer in writers:
        writer.join()
    results = [compare(primary, replica)]
    primary.execute_command("CLIENT", "KILL", "TYPE", "replica")
    primary.set("text", "after the break")
    results.append(compare(primary, replica))
    replica.execute_command("REPLICAOF", "NO", "ONE")
    replica.set("text", "after the promotion")
    follow(primary, replica)
    results.append(compare(replica, primary))
    replica.set("text", "before the failover")
    replica.execute_command("FAILOVER")
    wait_until("failover", lambda: replica.info("replication").get("master_link_status") == "up")
    results.append(compare(primary, replica))
    return results, primary.info("stats")["sync_full"] + replica.info("stats")["sync_full"]


def start_skewed(binary, skew, scratch):
    """Starts the other server with a wrong wall clock. The binary of Trine is static, so libfaketime cannot change its clock."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1") or sys.exit("install the package libfaketime")
    # With the allocator of the C library, because libfaketime deadlocks with the jemalloc of Debian's Redis.
    environment = ["env", f"LD_PRELOAD={libraries[0]}:libc.so.6", f"FAKETIME={skew:+}", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
    process, client = start_theirs(binary, scratch, scratch, prefix=environment)
    if abs(client.time()[0] - time.time() - skew) > PATIENCE:
        stop(process)
        sys.exit("libfaketime has not changed the clock")
    return process, client


def main():
    failed = False
    skews = SKEWS[1:] if "--quick" in sys.argv else SKEWS
    for binary in (argument for argument in sys.argv[1:] if argument != "--quick"):
        for direction, skew in itertools.product(("to the cache", "from the cache"), skews):
            with tempfile.TemporaryDirectory() as scratch:
                our_process, ours = start_ours(f"{scratch}/data", scratch)
                their_process, theirs = start_skewed(binary, skew, scratch)
                facts = theirs.info("server")
                name = f"{facts.get('server_name', 'redis')} {facts.get('valkey_version', facts['redis_version'])}"
                began = time.monotonic()
                pair = (theirs, ours) if direction == "to the cache" else (ours, theirs)
                results, transfers = replicate(*pair)
                wrong = [key for _, keys in results for key in keys]
                keys, seconds = results[0][0], time.monotonic() - began
                print(f"{name}, {direction}, clock {skew:+} s: {keys} keys, {transfers} transfer of all keys, {len(wrong)} wrong, {seconds:.1f} s", *wrong[:10], sep="\n  ")
                failed |= bool(wrong) or keys < 15 or transfers != 1
                stop(our_process)
                stop(their_process)
    sys.exit(failed)


if __name__ == "__main__":
    main()
