"""A Redis Cluster of Trine beside one of Redis, with the same node timeout: bytes on the cluster bus, and failover times.

Run it with tests/conformance/cache/python/.venv/bin/python. TRINE_BIN is the server's binary. Needs `redis-cli` and `ss`.
Prints a table in Markdown, and fails if a goal is missed.
"""

import argparse
import pathlib
import re
import statistics
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).parents[1] / "tests/conformance/cache"))
from nodes import check, processes, tool, until

BUS_SIZES = (6, 20)
BUS_SECONDS = 10
PRIMARIES, KILLED = 18, 8


def form(start, binary, size):
    """Starts a cluster in which each primary has one replica."""
    nodes = start(*[binary] * size)
    tool("create", *(node.address for node in nodes), "--cluster-replicas", 1)
    settle(nodes)
    return nodes


def settle(nodes):
    def is_settled(node):
        role, listed = node.call("ROLE"), node.call("CLUSTER NODES")
        return (role[0] == b"master" or role[3] == b"connected") and b"fail" not in listed and listed.count(b"slave") == len(nodes) // 2

    until(lambda: all(map(is_settled, nodes)))
    check(nodes[0])


def bus_sent(nodes):
    """Bytes that each end of a connection of the bus has sent, without the headers of TCP."""
    ports = " or ".join(f"sport = :{node.port + 10_000} or dport = :{node.port + 10_000}" for node in nodes)
    listed = subprocess.run(["ss", "-tinHO", "state", "established", ports], capture_output=True, text=True, check=True).stdout
    return {ends: int(count) for ends, count in re.findall(r"(\S+:\d+ +\S+:\d+).* bytes_sent:(\d+)", listed)}


def bus_kilobytes(binary, size):
    with processes() as start:
        nodes = form(start, binary, size)
        before, began = bus_sent(nodes), time.monotonic()
        time.sleep(BUS_SECONDS)
        sent = sum(count - before.get(ends, 0) for ends, count in bus_sent(nodes).items())
        return sent / size / (time.monotonic() - began) / 1000


def fail_over(nodes, count):
    """Kills primaries. Returns the seconds until all their replicas confirm a write."""
    victims = [node for node in nodes if node.role() == "master"][:count]
    keys = {next(node for node in nodes if node.follows(victim)): victim.own_key("probe") for victim in victims}
    for victim, key in zip(victims, keys.values(), strict=True):
        # Redis does not promote a replica that has received nothing.
        until(lambda victim=victim, key=key: victim.call("SET", key, 1) and victim.call("WAIT", 1, 1000) == 1)
    began = time.monotonic()
    for victim in victims:
        victim.process.kill()
    for replica, key in keys.items():
        until(lambda replica=replica, key=key: replica.call("SET", key, 1))
    seconds = time.monotonic() - began
    for victim in victims:
        victim.kill()
        victim.start()
    settle(nodes)
    return seconds


def failover_seconds(binary, rounds):
    with processes() as start:
        nodes = form(start, binary, 2 * PRIMARIES)
        return [[fail_over(nodes, count) for _ in range(rounds)] for count in (1, KILLED)]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--redis", default="redis-server", help="binary of Redis (default: %(default)s)")
    parser.add_argument("--only", choices=("bus", "failover"), help="measure only this")
    parser.add_argument("--rounds", type=int, default=3, help="failovers of each kind (default: %(default)s)")
    arguments = parser.parse_args()
    binaries = (None, arguments.redis)
    print("| work | Trine | Redis |\n|---|--:|--:|")
    for size in BUS_SIZES if arguments.only != "failover" else ():
        print(f"| bus with {size} stores, KB/s sent by each |", *(f"{bus_kilobytes(binary, size):.1f} |" for binary in binaries), flush=True)
    if arguments.only == "bus":
        return
    ours, theirs = (failover_seconds(binary, arguments.rounds) for binary in binaries)
    for count, *columns in zip((1, KILLED), ours, theirs, strict=True):
        shown = (f"{statistics.median(times):.1f} ({min(times):.1f} to {max(times):.1f}) |" for times in columns)
        print(f"| failover of {count} of {PRIMARIES} primaries, s |", *shown)
    (one, many), their_one = map(statistics.median, ours), statistics.median(theirs[0])
    if one > their_one or many > one + 1:
        sys.exit("goal missed: one failover takes at most as long as with Redis, and many take at most 1 s more")


if __name__ == "__main__":
    main()
