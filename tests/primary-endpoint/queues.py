"""Runs job queues through faults, with writes that wait for the replica. Prints a Markdown table to stdout."""

import argparse
import pathlib
import signal
import socket
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "applications"))
import redis
from cache import ENDPOINT_PORT, STORE_PORT, USER, Cache, url_of
from cluster import SECRET, WAIT_S, Unmet, run, stop, until
from main import print_table
from suite import note
from workers import COLUMNS, Workers

HANDOVERS = 5
ALONE_S = 5
OUTAGE_S = 40
# Twice the time in which the primary must give up a silent node, and a third of the time in which TCP does.
SILENCE_S = 10
LATE_VALUE = "x" * 9000


def expect(description: str, actual, expected) -> None:
    note(f"{description}: {actual!r:.80}")
    if actual != expected:
        raise Unmet(f"{description}: expected {expected}")


def log_in(address: tuple[str, int], password: str = SECRET, source: str = "") -> tuple[socket.socket, str]:
    connection = socket.create_connection(address, WAIT_S, (source, 0))
    connection.sendall(f"auth {USER} {password}\r\n".encode())
    return connection, connection.makefile().readline().strip()


def handovers(cache: Cache, workers: Workers) -> None:
    for _ in range(HANDOVERS):
        primary, _, _ = cache.roles()
        primary.request("POST", "/v1/cache/shards/0/failover", {"Authorization": f"Bearer {cache.token}"}, {})
        workers.await_progress()
        cache.await_healthy()


def kill(cache: Cache, _workers: Workers) -> None:
    """The successor rejects writes until it has a replica again."""
    primary, replica, _ = cache.roles()
    stop([primary])
    with redis.Redis.from_url(url_of(replica.ip, STORE_PORT)) as store:
        until("the replica takes over", lambda: store.info()["role"] == "master")
    time.sleep(ALONE_S)
    primary.start()


def rolling_restart(cache: Cache, workers: Workers) -> None:
    for node in cache.roles():
        stop([node], signal.SIGTERM)
        node.start()
        cache.await_healthy()
        workers.await_progress()


def outage(cache: Cache, workers: Workers) -> None:
    """Hits idle workers. Their subscriptions reconnect outside of Celery's retry loop, where most errors are fatal."""
    primary, replica, _ = cache.roles()
    workers.producer.send_signal(signal.SIGSTOP)
    until("the workers are idle", lambda: not workers.in_broker())
    stop([primary, replica])
    workers.producer.send_signal(signal.SIGCONT)
    time.sleep(OUTAGE_S)
    primary.start()
    replica.start()


def silent_relay(cache: Cache) -> None:
    primary, _, spare = cache.roles()
    client = redis.Redis.from_url(url_of(primary.ip, ENDPOINT_PORT))
    writer, *consumers = [log_in((spare.ip, ENDPOINT_PORT))[0] for _ in range(6)]
    for consumer in consumers:
        consumer.sendall(b"brpop jobs 0\r\n")
    until("the consumers wait", lambda: client.info()["blocked_clients"] == len(consumers))

    run(f"ip link set dev {spare.name}-peers nomaster")
    writer.sendall(f"set key {LATE_VALUE}\r\n".encode())
    time.sleep(SILENCE_S)
    client.set("key", "new")
    client.lpush("jobs", *range(len(consumers)))
    sockets = subprocess.check_output(["ss", "--net", spare.name, "-Htn", "state", "fin-wait-1", "dst", primary.peer_ip], text=True)
    unsent = sum(int(line.split()[1]) >= len(LATE_VALUE) for line in sockets.splitlines())
    run(f"ip link set dev {spare.name}-peers master peers")
    cache.await_healthy()
    outcome = (client.llen("jobs"), unsent, client.get("key"))
    expect("jobs left, closed sockets that still send, and the value", outcome, (len(consumers), 0, b"new"))


def is_neighbour_locked_out(cache: Cache, guesser: str) -> bool:
    run(f"ip address add {guesser}/24 dev clients")
    address = (cache.balancer.ip, 6379)
    replies = [log_in(address, f"wrong{number}", guesser)[1] for number in range(6)]
    expect("the guesser is locked out", "too many failed logins" in replies[-1], True)
    return log_in(address)[1] != "+OK"


def proxy(cache: Cache) -> None:
    """Follows the manual's switch-over."""
    older, _ = log_in((cache.balancer.ip, 6379))
    expect("without the header, others are locked out", is_neighbour_locked_out(cache, "10.0.0.66"), True)
    for node in cache.nodes:
        (node.directory / "trine.toml").write_text(f'[cache]\nproxy_protocol_from = ["{cache.balancer.ip}"]\n')
        node.process.send_signal(signal.SIGHUP)
        until(f"{node.name} has reloaded", lambda: "proxy_protocol_from" in (node.directory / "output.log").read_text())
    expect("between the reloads, clients get", log_in((cache.balancer.ip, 6379))[1].split()[0], "-LOADING")
    settings = cache.balancer.directory / "haproxy.cfg"
    settings.write_text(settings.read_text().replace("#default-server send-proxy", "default-server send-proxy"))
    cache.balancer.spawn(["haproxy", "-db", "-f", "haproxy.cfg", "-sf", str(cache.balancer.process.pid)], {})
    until("the former HAProxy stops listening", lambda: "stopped" in (cache.balancer.directory / "output.log").read_text())

    expect("with the header, others are locked out", is_neighbour_locked_out(cache, "10.0.0.67"), False)
    older.sendall(b"ping\r\n")
    expect("an older connection gets", older.recv(7), b"+PONG\r\n")
    headers = {"Authorization": f"Bearer {cache.token}"}
    until("the audit log names the guesser", lambda: "10.0.0.67" in cache.nodes[0].request("GET", "/v1/audit", headers))
    cache.await_healthy()


# The title, the fault, and how often it can interrupt a connection.
FAULTS = {
    "handover": (f"{HANDOVERS} handovers", handovers, HANDOVERS),
    "restart": ("Rolling restart", rolling_restart, 3),
    "kill": ("Killed primary", kill, 1),
    "outage": (f"{OUTAGE_S} s without a primary", outage, 1),
}
CHECKS = {"silent-relay": silent_relay, "proxy": proxy}


def main() -> int:
    known = [*FAULTS, *CHECKS]
    parser = argparse.ArgumentParser(prog="run queues", description=__doc__)
    parser.add_argument("parts", nargs="*", default=known, metavar="PART", help=", ".join(known))
    parts = parser.parse_args().parts
    if not set(parts) <= set(known):
        parser.error(f"the parts are: {', '.join(known)}")
    cache = Cache(store_ports=False, options="--cache-acks replica --cache-persist always")
    rows = []
    failures = []
    for name in filter(FAULTS.get, parts):
        title, fault, interruptions = FAULTS[name]
        note(title)
        workers = Workers(cache, name)
        fault(cache, workers)
        cache.await_healthy()
        cells, problems = workers.finish(interruptions, graceful=fault in (handovers, rolling_restart))
        rows.append([title, *cells])
        failures += [f"{title}: {problem}" for problem in problems]
    print_table(["Fault", *COLUMNS], rows)
    for failure in failures:
        note(f"FAILED: {failure}")
    for name in filter(CHECKS.get, parts):
        CHECKS[name](cache)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
