"""The cache mode `auto`: the times to form, grow, hand over and fail over, idle traffic, and CPU time beside `manual`.

Run it with tests/conformance/cache/python/.venv/bin/python. TRINE_BIN is the server's binary. Needs the programs of Redis, `ss`
and 6 GB of memory. Prints a table in Markdown. Fails if a write is lost or repeated without a failure.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).parents[1] / "tests/conformance/cache"))
from nodes import Node, tool, until
from redis import Redis
from redis.cluster import ClusterNode, RedisCluster
from redis.crc import key_slot
from launcher import reserve_port

TRINE = os.path.realpath(os.environ["TRINE_BIN"])
VALUE = b"x" * 1000
COUNTERS = [f"counter:{number}" for number in range(1000)]
QUIET_S = 5
IDLE_S = 20
GROWTH_S_MAX = 300
ROUNDS = 5
# A tag for each of three shards.
TAGS = "bca"


class Writer(threading.Thread):
    """Increments counters in turn, follows redirects, and repeats a write that has failed."""

    def __init__(self, address, keys=COUNTERS):
        super().__init__(daemon=True)
        self.first, self.keys, self.owners, self.links = address, keys, {}, {}
        self.latencies, self.errors, self.wrong, self.is_done = [], 0, 0, False

    def ask(self, address, command):
        if address not in self.links:
            host, port = address.rsplit(":", 1)
            self.links[address] = socket.create_connection((host, int(port)), 30).makefile("rwb", 0)
        self.links[address].write(f"{command}\r\n".encode())
        return self.links[address].readline().decode().split() or ["-closed"]

    def increment(self, key):
        while True:
            address = self.owners.get(key, self.first)
            try:
                reply = self.ask(address, f"INCR {key}")
                if reply[0] == "-ASK":
                    self.ask(reply[2], "ASKING")
                    reply = self.ask(reply[2], f"INCR {key}")
            except OSError:
                reply = ["-closed"]
            if reply[0] == "-MOVED":
                self.owners[key] = reply[2]
            elif reply[0].startswith(":"):
                return int(reply[0][1:])
            else:
                self.errors += 1
                self.links.pop(address, None)
                self.owners.pop(key, None)
                time.sleep(0.01)

    def run(self):
        values = {}
        while not self.is_done:
            for key in self.keys:
                started = time.monotonic()
                value = self.increment(key)
                self.latencies.append(time.monotonic() - started)
                self.wrong += value != values.get(key, 0) + 1
                values[key] = value

    def stop(self):
        self.is_done = True
        self.join()

    def during(self, action):
        """Seconds of the action; p99 and maximum of the latency in ms; errors."""
        first, errors, started = len(self.latencies), self.errors, time.monotonic()
        action()
        seconds, last = time.monotonic() - started, len(self.latencies)
        until(lambda: len(self.latencies) > last + len(COUNTERS))
        latencies = sorted(self.latencies[first:])
        return seconds, latencies[len(latencies) * 99 // 100] * 1000, latencies[-1] * 1000, self.errors - errors


def fill(address, count):
    host, port = address.split(":")
    client = RedisCluster(startup_nodes=[ClusterNode(host, int(port))], socket_timeout=60)
    # Keys of one tag go into one command.
    for tag in range(0, count, 16):
        client.mset({f"{{{tag}}}{number}": VALUE for number in range(16)})


class Trine:
    """Starts three nodes of two stores each."""

    def __init__(self, stack, mode="auto"):
        scratch = stack.enter_context(tempfile.TemporaryDirectory())
        self.scratch, self.stack, self.mode, self.processes = scratch, stack, mode, {}
        self.api, self.peer = reserve_port(), reserve_port()
        self.store = reserve_port(2)
        pathlib.Path(scratch, "secret").touch(0o600)
        pathlib.Path(scratch, "secret").write_text(os.urandom(32).hex())
        for number in (1, 2, 3):
            self.start(number)

    def address(self, node="n1", store=1):
        return f"127.0.1.{node[1:]}:{self.store + store - 1}"

    def start(self, number):
        host, join = f"127.0.1.{number}", ",".join(f"127.0.1.{it}:{self.peer}" for it in (1, 2, 3))
        cache = f"--listen-redis {host}:{self.store} --cache-cluster {self.mode} --cache-stores 2 --cache-max-memory 4GiB"
        options = (
            f"server --data n{number} --name n{number} --auth off --listen-api {host}:{self.api} --listen-grpc= --join {join}"
            f" --listen-peer {host}:{self.peer} --cluster-secret-file secret"
            f" {cache * (self.mode != 'off')} {'--expect 3' * (number <= 3)}"
        )
        with open(f"{self.scratch}/n{number}.log", "a") as log:
            process = subprocess.Popen([TRINE, *options.split()], cwd=self.scratch, stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        self.processes[f"n{number}"] = process

    def run(self, line):
        command = [TRINE, *line.split(), "-o", "json", "--server", f"127.0.1.1:{self.api}"]
        return json.loads(subprocess.run(command, capture_output=True).stdout or "{}")

    def has_shards(self, count):
        time.sleep(0.1)
        shards = self.run("cache shards").get("shards", [])
        sizes = [sum(last - first + 1 for first, last in it["slots"]) for it in shards]
        is_whole = all([replica["in_sync"] for replica in it["replicas"]] == [True] for it in shards)
        return len(shards) == count and is_whole and max(sizes) - min(sizes) <= 1

    def sent_bytes(self):
        """For each node, the bytes that its open TCP connections have sent, with TLS and without the headers of TCP."""
        sockets = subprocess.run(["ss", "-tinpOH"], capture_output=True, text=True, check=True).stdout
        return [sum(map(int, re.findall(rf"pid={it.pid},.* bytes_sent:(\d+)", sockets))) for it in self.processes.values()]

    def cpu_seconds(self):
        """CPU time of all nodes."""
        fields = (pathlib.Path(f"/proc/{it.pid}/stat").read_text().rsplit(")")[-1].split() for it in self.processes.values())
        return sum(int(it[11]) + int(it[12]) for it in fields) / os.sysconf("SC_CLK_TCK")


def row(what, value, other="", goal=""):
    print(f"| {what} | {value} | {other} | {goal} |", flush=True)


def grow(writer, add_node):
    writer.start()
    _, before, _, _ = writer.during(lambda: time.sleep(QUIET_S))
    seconds, p99, longest, errors = writer.during(add_node)
    assert writer.wrong == 0, "a write was lost or repeated"
    return f"{seconds:.0f}", f"{p99 / before:.1f} ({p99:.2f} ms)", f"{longest:.0f}", errors


def grow_redis(binary, scratch, keys):
    with contextlib.ExitStack() as stack:
        nodes = [Node(binary, scratch) for _ in range(8)]
        for node in nodes:
            node.start()
            stack.callback(node.kill)
        first = nodes[0].address

        def run(*words):
            done = subprocess.run(["redis-cli", "--cluster", *words, "--cluster-yes"], capture_output=True, text=True)
            assert done.returncode == 0, done.stdout[-1000:]

        def agree(count):
            """Whether all know the roles of all. Otherwise `redis-cli` would give slots to a replica."""
            lists = [node.client.execute_command("CLUSTER", "NODES") for node in nodes[:count]]
            return all((it.count(b"master "), it.count(b"slave ")) == ((count + 1) // 2, count // 2) for it in lists)

        def add_node():
            run("add-node", nodes[6].address, first)
            until(lambda: agree(7))
            run("add-node", nodes[7].address, first, "--cluster-slave")
            until(lambda: agree(8))
            run("rebalance", first, "--cluster-use-empty-masters", "--cluster-pipeline", "100")

        run("create", *(node.address for node in nodes[:6]), "--cluster-replicas", "1")
        until(lambda: agree(6) and all(b"cluster_state:ok" in node.client.execute_command("CLUSTER", "INFO") for node in nodes[:6]))
        fill(first, keys)
        writer = Writer(first)
        figures = grow(writer, add_node)
        writer.stop()
        return figures


def measure_start(stack, _):
    started, trine = time.monotonic(), Trine(stack)
    for tag in TAGS:
        Writer(trine.address()).increment(tag)
    row("three new nodes, until all shards accept writes, s", f"{time.monotonic() - started:.1f}", goal=5)


def measure_growth(stack, options):
    with tempfile.TemporaryDirectory() as scratch:
        redis = grow_redis(options.against, scratch, options.keys) if options.against else [""] * 4
    trine = formed(stack)
    fill(trine.address(), options.keys)
    until(lambda: trine.has_shards(3))
    writer = Writer(trine.address())
    ours = grow(writer, lambda: (trine.start(4), until(lambda: trine.has_shards(4), GROWTH_S_MAX, pause=1)))
    labels = [f"3 → 4 nodes with {options.keys // 1000} MB, s", "… p99 meanwhile ÷ before", "… longest write, ms", "… errors"]
    for label, value, other, goal in zip(labels, ours, redis, [60, 2, "", 0]):
        row(label, value, other, goal)
    moves = trine.run("cache shards")["moves"]
    row("… slots copied ÷ least possible", f"{sum(b - a + 1 for it in moves for a, b in it['slots']) / 4096:.2f}", goal=1.1)
    measure_pauses(trine, writer)


def measure_pauses(trine, writer):
    pauses = [writer.during(lambda: (trine.run("cache failover 0"), until(lambda: trine.has_shards(4))))[2] for _ in range(10)]
    row("longest write during 10 handovers, ms", f"{max(pauses):.0f}", goal=100)
    slot = key_slot(b"counter:0")
    pauses = [writer.during(lambda: trine.run(f"cache move {slot} --to {number % 2}"))[2] for number in range(10)]
    row("longest write during 10 moves of a slot, ms", f"{max(pauses):.0f}", goal=50)
    assert writer.wrong == 0, "a write was lost or repeated"
    writer.stop()


def formed(stack, mode="auto"):
    """Three nodes, whose three shards have a replica each."""
    trine = Trine(stack, mode)
    if mode == "auto":
        until(lambda: trine.has_shards(3))
        return trine
    addresses = [trine.address(node, store) for store in (1, 2) for node in trine.processes]
    stores = [Redis(*address.split(":"), retry=None) for address in addresses]
    until(lambda: all(store.ping() for store in stores))
    tool("create", *addresses, "--cluster-replicas", 1)
    until(lambda: sum(store.info("replication").get("master_link_status") == "up" for store in stores) == 3)
    for store in stores:
        store.close()
    return trine


def kill_node(stack, is_leader):
    """Returns the writer of the killed node's shard, and those of the two other shards."""
    trine = formed(stack)
    leader = trine.run("status")["raft"]["leader"]
    victim, *_, survivor = sorted(trine.processes, key=lambda node: (node == leader) != is_leader)
    writers = [Writer(trine.address(survivor), [tag]) for tag in TAGS]
    for writer in writers:
        writer.start()
    time.sleep(QUIET_S)
    stores = [trine.address(victim, store) for store in (1, 2)]
    [affected] = [writer for writer in writers if writer.owners.get(writer.keys[0]) in stores]
    for writer in writers:
        writer.latencies, writer.errors = [], 0
    affected.during(lambda: (trine.processes[victim].kill(), time.sleep(2 * QUIET_S)))
    for writer in writers:
        writer.stop()
    return affected, [writer for writer in writers if writer is not affected]


def measure_kills(stack, _):
    for role in ("leader", "follower"):
        affected, others = kill_node(stack, role == "leader")
        stack.close()
        assert not any(writer.wrong for writer in others), "a write was lost or repeated"
        row(f"longest write after a {role} is killed, s", f"{max(affected.latencies):.1f}", goal=4.5)
        row("… errors on other shards", sum(writer.errors for writer in others), goal=0)
        row("… longest write there, ms", f"{max(max(writer.latencies) for writer in others) * 1000:.0f}")


def measure_idle(stack, _):
    clusters = [formed(stack), formed(stack, "manual"), Trine(stack, "off")]
    time.sleep(2 * QUIET_S)
    before = [trine.sent_bytes() for trine in clusters]
    time.sleep(IDLE_S)
    rates = [[(new - old) / IDLE_S / 1000 for old, new in zip(sent, it.sent_bytes())] for it, sent in zip(clusters, before)]
    assert min(map(min, rates)) > 0, "`ss` does not show the connections"
    row("idle traffic of the busiest of 3 nodes, beside `manual`, KB/s", *(f"{max(it):.2f}" for it in rates[:2]))
    auto, manual, off = map(statistics.mean, rates)
    row("… of a mean node", f"{auto:.2f}", f"{manual:.2f}")
    row("… minus that of a node without a cache", f"{auto - off:.2f}", f"{manual - off:.2f}", 1)


def command_cost(trine, command, pipeline, count):
    """CPU time of all nodes for one command to the first shard, in µs."""
    writer = Writer(trine.address())
    writer.increment(TAGS[0])
    host, port = writer.owners.get(TAGS[0], writer.first).split(":")
    line = f"redis-benchmark -q -h {host} -p {port} -r 100000 -n {count} -P {pipeline} {command}"
    before = trine.cpu_seconds()
    # It fails at the first error reply.
    subprocess.run(line.split(), capture_output=True, check=True)
    return (trine.cpu_seconds() - before) / count * 1e6


def measure_cpu(stack, options):
    clusters, key = [formed(stack), formed(stack, "manual")], f"{{{TAGS[0]}}}__rand_int__"
    for command in (f"SET {key} xxx", f"GET {key}"):
        for pipeline, count in ((1, options.commands), (16, options.commands * 8)):
            rounds = [[command_cost(trine, command, pipeline, count) for trine in clusters] for _ in range(ROUNDS)]
            medians = (f"{statistics.median(costs):.2f}" for costs in zip(*rounds))
            row(f"`{command[:3]}`, pipeline {pipeline}, beside `manual`, µs of all nodes", *medians, "the same")


def main():
    parts = {"start": measure_start, "grow": measure_growth, "kill": measure_kills, "idle": measure_idle, "cpu": measure_cpu}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=parts, nargs="+", default=list(parts))
    parser.add_argument("--keys", type=int, default=1_000_000, help="number of keys for `grow`, with values of 1 KB")
    parser.add_argument("--against", help="binary of Redis or Valkey, which then grows too")
    parser.add_argument("--commands", type=int, default=200_000, help="number of commands in a round of `cpu`")
    options = parser.parse_args()
    print("| | Trine | other | goal |\n|---|--:|--:|--:|")
    for name in options.only:
        with contextlib.ExitStack() as stack:
            parts[name](stack, options)


if __name__ == "__main__":
    main()
