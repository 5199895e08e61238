"""Measures how long a Redis Cluster takes no writes after the same steps, with stock servers and with Trine.

For example `outages.py redis-server`. Fails if Trine stops more than 5 s longer than a stock server, or if a frozen, replaced
primary acknowledges a write. Needs what `cluster.py` needs.
"""

import argparse
import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import redis
from bus_proxy import BusProxy
from nodes import NODE_TIMEOUT_MS, Node, check, processes, replicate, tool, until
from scenarios.failovers import settle, write_to_stopped

SLOTS = 16384
SMALL_SHARE = 20
THIRDS = [5461, 5461, 5462]
DEFAULT_TIMEOUT_MS = 15_000
TOLERANCE_SECONDS = 5
# An outage can begin a node timeout after its cause, so the writers continue at least this long.
WATCH_SECONDS = 25
OUTAGE_SECONDS_MAX = 60
WRITE_INTERVAL_SECONDS = 0.1


@dataclass
class Cluster:
    primaries: list[Node]
    replicas: list[Node]
    proxies: dict[Node, BusProxy]


@contextlib.contextmanager
def cluster(binary: str | None, shares: list[int], timeout_ms: int) -> Iterator[Cluster]:
    """One primary for each share of the slots, and a replica for each primary. `binary` is `None` for Trine."""
    proxies = {}

    def prepare(node: Node) -> None:
        proxies[node] = BusProxy(node)
        node.start()

    with processes() as start:
        nodes = start(*[binary] * (2 * len(shares)), prepare=prepare, timeout_ms=timeout_ms)
        primaries, replicas = nodes[: len(shares)], nodes[len(shares) :]
        for index, primary in enumerate(primaries):
            first = sum(shares[:index])
            primary.call("CLUSTER ADDSLOTSRANGE", first, first + shares[index] - 1)
            primary.call("CLUSTER SET-CONFIG-EPOCH", index + 1)
        for primary in primaries[1:]:
            primary.call("CLUSTER MEET", primaries[0].host, primaries[0].port)
        check(*primaries)
        for replica, primary in zip(replicas, primaries):
            replicate(replica, primary)
        for replica, primary in zip(replicas, primaries):
            settle(nodes, replica, primary)
        yield Cluster(primaries, replicas, proxies)


class Writer(threading.Thread):
    """Keeps writing one key to whichever store accepts it."""

    def __init__(self, key: str, nodes: list[Node]) -> None:
        super().__init__(daemon=True)
        self.key = key
        self.clients = [redis.Redis(node.host, node.port, socket_timeout=1, retry=None) for node in nodes]
        self.last_write = time.monotonic()
        self.longest_gap = 0.0
        self.has_ended = threading.Event()

    def run(self) -> None:
        while not self.has_ended.wait(WRITE_INTERVAL_SECONDS):
            for client in self.clients:
                with contextlib.suppress(redis.RedisError):
                    client.incr(self.key)
                    self.longest_gap = self.outage()
                    self.last_write = time.monotonic()
                    self.clients.sort(key=lambda other: other is not client)
                    break

    def outage(self) -> float:
        return max(self.longest_gap, time.monotonic() - self.last_write)


def measure(servers: Cluster, steps: Callable[[Cluster], None]) -> float:
    """The longest time without an acknowledged write in any shard, in seconds."""
    writers = [Writer(primary.own_key("written"), list(servers.proxies)) for primary in servers.primaries]
    for writer in writers:
        writer.last_write = time.monotonic()
        writer.start()
    try:
        steps(servers)
        watched = time.monotonic() + WATCH_SECONDS
        while any(writer.last_write < watched for writer in writers) and max(map(Writer.outage, writers)) < OUTAGE_SECONDS_MAX:
            time.sleep(WRITE_INTERVAL_SECONDS)
        return max(map(Writer.outage, writers))
    finally:
        for writer in writers:
            writer.has_ended.set()


def empty_two_primaries(servers: Cluster) -> None:
    target = servers.primaries[0]
    for source in servers.primaries[2:]:
        ends = ("--cluster-from", source.id(), "--cluster-to", target.id())
        tool("reshard", target.address, *ends, "--cluster-slots", SMALL_SHARE)
        check(target)


def kill_candidate(servers: Cluster) -> None:
    """Its node also runs the primary of another shard."""
    candidate = servers.replicas[0]
    proxy = servers.proxies[candidate]
    proxy.withholds_votes = True
    candidate.call("CLUSTER FAILOVER")
    until(lambda: proxy.withheld_votes >= len(servers.primaries))
    candidate.kill()
    servers.primaries[1].kill()


def restart_paused_primary(servers: Cluster) -> None:
    primary, candidate = servers.primaries[0], servers.replicas[0]
    candidate.call("CLUSTER FAILOVER")
    until(servers.proxies[candidate].has_seen_pause.is_set, pause=0.001)
    primary.kill()
    primary.start()


def kill_node_on_slow_network(servers: Cluster) -> None:
    for proxy in servers.proxies.values():
        proxy.delay_seconds = 0.125
    servers.primaries[0].kill()
    servers.replicas[1].kill()


ROWS = {
    "reshard": (empty_two_primaries, [SLOTS // 2 - SMALL_SHARE] * 2 + [SMALL_SHARE] * 2, DEFAULT_TIMEOUT_MS),
    "candidate-dies": (kill_candidate, THIRDS, DEFAULT_TIMEOUT_MS),
    "primary-restarts": (restart_paused_primary, THIRDS, DEFAULT_TIMEOUT_MS),
    "slow-network": (kill_node_on_slow_network, THIRDS, 1000),
}


def compare(row: str, binaries: list[str]) -> bool:
    """Prints the outages of one row, and returns whether that of Trine is short enough."""
    steps, shares, timeout_ms = ROWS[row]
    outages = {}
    for binary in [*binaries, None]:
        with cluster(binary, shares, timeout_ms) as servers:
            outages[binary] = measure(servers, steps)
        print(f"{row}: {binary or 'trine'}: {outages[binary]:.1f} s without writes", flush=True)
    ours = outages.pop(None)
    return ours < OUTAGE_SECONDS_MAX and ours <= max(outages.values()) + TOLERANCE_SECONDS


def freeze_primary() -> None:
    with cluster(None, THIRDS, NODE_TIMEOUT_MS) as servers:
        write_to_stopped(servers.primaries[0], servers.replicas[0])
    print("frozen: trine: the replaced primary has acknowledged nothing", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers", nargs="+", metavar="SERVER", help="binary of Redis or Valkey")
    parser.add_argument("--only", action="append", choices=[*ROWS, "frozen"], help="run this row; can be repeated (default: all)")
    arguments = parser.parse_args()
    rows = arguments.only or [*ROWS, "frozen"]
    failed = [row for row in rows if row in ROWS and not compare(row, arguments.servers)]
    if "frozen" in rows:
        freeze_primary()
    if failed:
        raise SystemExit(f"Trine stops over {TOLERANCE_SECONDS} s longer than a stock server: {', '.join(failed)}")


if __name__ == "__main__":
    main()
