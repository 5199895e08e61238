"""The cache mode `auto`: the times to form, grow, hand over and fail over. Growth also runs with Redis and `redis-cli`.

Run it with tests/conformance/cache/python/.venv/bin/python. TRINE_BIN is the server's binary. Needs Redis and 6 GB of
memory. Prints a table in Markdown. Fails if a write is lost or repeated without a failure.
"""

import argparse
import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).parents[1] / "tests/conformance/cache"))
from nodes import Node, free_port, until
from redis.cluster import ClusterNode, RedisCluster
from redis.crc import key_slot

TRINE = os.path.realpath(os.environ["TRINE_BIN"])
VALUE = b"x" * 1000
COUNTERS = 1000
QUIET_S = 5


class Writer(threading.Thread):
    """Increments counters in turn, follows redirects, and repeats a write that has failed."""

    def __init__(self, address):
        super().__init__(daemon=True)
        self.first, self.owners, self.links = address, {}, {}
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
            for key in map("counter:{}".format, range(COUNTERS)):
                started = time.monotonic()
                value = self.increment(key)
                self.latencies.append(time.monotonic() - started)
                self.wrong += value != values.get(key, 0) + 1
                values[key] = value

    def during(self, action):
        """Seconds of the action; p99 and maximum of the latency in ms; errors."""
        first, errors, started = len(self.latencies), self.errors, time.monotonic()
        action()
        seconds, last = time.monotonic() - started, len(self.latencies)
        until(lambda: len(self.latencies) > last + COUNTERS)
        latencies = sorted(self.latencies[first:])
        return seconds, latencies[len(latencies) * 99 // 100] * 1000, latencies[-1] * 1000, self.errors - errors


def fill(address, count):
    host, port = address.split(":")
    client = RedisCluster(startup_nodes=[ClusterNode(host, int(port))], socket_timeout=60)
    # Keys of one tag go into one command.
    for tag in range(0, count, 16):
        client.mset({f"{{{tag}}}{number}": VALUE for number in range(16)})


class Trine:
    def __init__(self, scratch, stack):
        self.scratch, self.stack, self.processes = scratch, stack, {}
        self.api, self.peer = free_port(), free_port()
        self.store = free_port()
        pathlib.Path(scratch, "secret").touch(0o600)
        pathlib.Path(scratch, "secret").write_text(os.urandom(32).hex())

    def start(self, number):
        host, join = f"127.0.1.{number}", ",".join(f"127.0.1.{it}:{self.peer}" for it in (1, 2, 3))
        options = (
            f"server --data n{number} --name n{number} --auth off --listen-api {host}:{self.api} --listen-grpc= --join {join}"
            f" --listen-peer {host}:{self.peer} --listen-redis {host}:{self.store} --cluster-secret-file secret"
            f" --cache-cluster auto --cache-max-memory 4GiB {'--expect 3' * (number <= 3)}"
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


def row(what, value, other="", goal=""):
    print(f"| {what} | {value} | {other} | {goal} |", flush=True)


def grow(writer, add_node):
    writer.start()
    _, before, _, _ = writer.during(lambda: time.sleep(QUIET_S))
    seconds, p99, longest, errors = writer.during(add_node)
    assert writer.wrong == 0, "a write was lost or repeated"
    return f"{seconds:.0f}", f"{p99 / before:.1f}", f"{longest:.0f}", errors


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
        writer.is_done = True
        writer.join()
        return figures


def measure(scratch, keys, redis):
    with contextlib.ExitStack() as stack:
        trine, started = Trine(scratch, stack), time.monotonic()
        for number in (1, 2, 3):
            trine.start(number)
        first = f"127.0.1.1:{trine.store}"
        for key in "abc":
            Writer(first).increment(key)
        row("three new nodes, until all shards accept writes, s", f"{time.monotonic() - started:.1f}", goal=5)
        fill(first, keys)
        until(lambda: trine.has_shards(3))
        writer = Writer(first)
        ours = grow(writer, lambda: (trine.start(4), until(lambda: trine.has_shards(4))))
        labels = [f"3 → 4 nodes with {keys // 1000} MB, s", "… p99 meanwhile ÷ before", "… longest write, ms", "… errors"]
        for label, value, other, goal in zip(labels, ours, redis, [60, 2, "", 0]):
            row(label, value, other, goal)
        moves = trine.run("cache shards")["moves"]
        row("… slots copied ÷ least possible", f"{sum(b - a + 1 for it in moves for a, b in it['slots']) / 4096:.2f}", goal=1.1)
        pauses = [writer.during(lambda: (trine.run("cache failover 0"), until(lambda: trine.has_shards(4))))[2] for _ in range(10)]
        row("longest write during 10 handovers, ms", f"{max(pauses):.0f}", goal=100)
        slot = key_slot(b"counter:0")
        pauses = [writer.during(lambda: trine.run(f"cache move {slot} --to {number % 2}"))[2] for number in range(10)]
        row("longest write during 10 moves of a slot, ms", f"{max(pauses):.0f}", goal=50)
        assert writer.wrong == 0, "a write was lost or repeated"
        primaries = (it["primary"]["store"].split("/")[0] for it in trine.run("cache shards")["shards"])
        victim = next(node for node in primaries if node != "n1")
        row("longest write after a kill, s", f"{writer.during(trine.processes[victim].kill)[2] / 1000:.1f}", goal=4.5)
        writer.is_done = True
        writer.join()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=1_000_000, help="number of keys, with values of 1 KB")
    parser.add_argument("--against", help="binary of Redis or Valkey")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        redis = grow_redis(options.against, scratch, options.keys) if options.against else [""] * 4
        print("| | Trine | other | goal |\n|---|--:|--:|--:|")
        measure(scratch, options.keys, redis)


if __name__ == "__main__":
    main()
