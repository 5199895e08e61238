"""Lets the Prometheus exporter for Redis read Redis and the cache after the same commands: `exporter.py SERVER EXPORTER`.
Then lets it read the cache as the user that the manual gives it.

TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import redis
from exchange import start_ours, start_theirs, stop
from launcher import PASSWORD, Process, reserve_port, trine_command

MANUAL = Path(__file__).resolve().parents[3] / "docs/operate/cache/monitor.md"

# These metrics must have the same value for both servers.
EQUAL = """
    redis_up redis_db_keys{db="db0"} redis_db_keys_expiring{db="db0"} redis_keyspace_hits_total redis_keyspace_misses_total
    redis_expired_keys_total redis_evicted_keys_total redis_blocked_clients redis_connected_slaves redis_pubsub_channels
    redis_pubsub_patterns redis_rejected_connections_total redis_slowlog_length redis_errors_total{err="WRONGTYPE"}
    redis_commands_total{cmd="set"} redis_commands_total{cmd="lpush"} redis_commands_failed_calls_total{cmd="lpush"}
    redis_commands_rejected_calls_total{cmd="get"}
""".split()
# These depend on the server, and must be above zero.
POSITIVE = """
    redis_connected_clients redis_memory_used_bytes redis_memory_used_rss_bytes redis_commands_processed_total
    redis_net_input_bytes_total redis_net_output_bytes_total redis_cpu_user_seconds_total redis_cpu_sys_seconds_total
    redis_commands_duration_seconds_total{cmd="set"} redis_config_maxclients
""".split()


def work(client):
    """Returns the subscription, which must stay open."""
    client.config_resetstat()
    client.config_set("slowlog-log-slower-than", -1)
    client.slowlog_reset()
    for number in range(20_000):
        client.set(number, "value", ex=10_000 if number % 2 else None)
    client.mget(1, 2, "missing")
    for failing in (("LPUSH", 1, "a"), ("GET", 1, 2)):
        with contextlib.suppress(redis.ResponseError):
            client.execute_command(*failing)
    subscription = client.pubsub()
    subscription.subscribe("news")
    assert subscription.get_message(timeout=60)
    return subscription


def scrape(exporter, client, login=None):
    address = f"127.0.0.1:{reserve_port()}"
    target = f"redis://127.0.0.1:{client.connection_pool.connection_kwargs['port']}"
    command = [exporter, "--redis.addr", target, "--web.listen-address", address]
    process = subprocess.Popen(command, env=os.environ | (login or {}), stderr=subprocess.DEVNULL)
    try:
        for _ in range(600):
            with contextlib.suppress(OSError):
                lines = urllib.request.urlopen(f"http://{address}/metrics").read().decode().splitlines()
                return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}
            time.sleep(0.1)
        sys.exit("the exporter does not answer")
    finally:
        stop(process)


def check_user(exporter, client):
    """The manual's user gets all metrics that an administrator gets, has no unused permission, and cannot read keys."""
    command = re.search(r"^ACL SETUSER exporter .*", MANUAL.read_text(), re.M)[0].split()
    client.execute_command(*command)
    user = {"REDIS_USER": "exporter", "REDIS_PASSWORD": command[4].removeprefix(">")}
    logins = [{"REDIS_USER": "nacos", "REDIS_PASSWORD": PASSWORD}, user]
    complete, own = ({name.split("{")[0] for name in scrape(exporter, client, login)} for login in logins)
    assert complete <= own, f"the manual's user lacks {complete - own}"
    assert not client.acl_log(), client.acl_log()
    used = {f"+{name.removeprefix('cmdstat_')}" for name in client.info("commandstats")}
    assert set(command[5:]) <= used, f"the exporter does not need {set(command[5:]) - used}"
    assert client.acl_dryrun("exporter", "GET", "key") != b"OK"
    print(f"exporter: the manual's user gets all {len(complete)} kinds of metrics")


def check_user_in_cluster(exporter):
    """A sharded cache, because the exporter sends more commands to it."""
    port = reserve_port()
    with tempfile.TemporaryDirectory() as scratch:
        options = ["--memory", "--cache-cluster=auto", "--cache-stores=1", f"--listen-redis=127.0.0.1:{port}"]
        server = Process(scratch, trine_command("server", *options))
        server.spawn()
        try:
            server.await_ready()
            client = redis.Redis(port=port, username="nacos", password=PASSWORD)
            server.wait_for("its slots", lambda: client.set("key", "value"), redis.RedisError)
            check_user(exporter, client)
        finally:
            server.kill()


def main(binary, exporter):
    results = []
    with tempfile.TemporaryDirectory() as scratch:
        for start in (lambda: start_theirs(binary, scratch, scratch), lambda: start_ours(f"{scratch}/data", scratch)):
            process, client = start()
            try:
                with work(client):
                    results.append(scrape(exporter, client))
            finally:
                stop(process)
    theirs, ours = results
    wrong = [name for name in EQUAL if ours.get(name) != theirs[name]] + [name for name in POSITIVE if not ours.get(name)]
    print(f"exporter: {len(EQUAL) + len(POSITIVE)} metrics, {len(wrong)} wrong")
    for name in wrong:
        print(f"  {name}: Redis {theirs.get(name)}, cache {ours.get(name)}")
    check_user_in_cluster(exporter)
    sys.exit(bool(wrong))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
