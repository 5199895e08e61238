"""Lets the Prometheus exporter for Redis read Redis and the cache after the same commands: `exporter.py SERVER EXPORTER`.

TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import contextlib
import subprocess
import sys
import tempfile
import time
import urllib.request

import redis
from exchange import start_ours, start_theirs, stop
from launcher import reserve_port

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


def scrape(exporter, client):
    address = f"127.0.0.1:{reserve_port()}"
    target = f"redis://127.0.0.1:{client.connection_pool.connection_kwargs['port']}"
    process = subprocess.Popen([exporter, "--redis.addr", target, "--web.listen-address", address], stderr=subprocess.DEVNULL)
    try:
        for _ in range(600):
            with contextlib.suppress(OSError):
                lines = urllib.request.urlopen(f"http://{address}/metrics").read().decode().splitlines()
                return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}
            time.sleep(0.1)
        sys.exit("the exporter does not answer")
    finally:
        stop(process)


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
    sys.exit(bool(wrong))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
