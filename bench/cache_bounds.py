"""Bounds of the cache: the longest turn with large data, memory after many changes, and the costs of saving all keys.

Run it with tests/conformance/cache/python/.venv/bin/python. TRINE_BIN is the server's binary. Needs Redis and 4 GB of
memory. Prints a table in Markdown, and fails if a goal is missed.
"""

import argparse
import contextlib
import math
import pathlib
import random
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).parents[1] / "tests/conformance/cache"))
from exchange import start_ours, start_theirs, stop

LARGE = 10_000_000
MAX_MEMORY = 512 << 20
# Saved with values of 1 KB, while one client writes at this rate.
SAVED_KEYS = 1_000_000
WRITES_PER_S = 5000
QUIET_S = 10


class Server:
    def __init__(self, scratch, persist, stock):
        if stock:
            self.process, self.client = start_theirs(stock, scratch, scratch)
        else:
            self.process, self.client = start_ours(f"{scratch}/data", scratch, ["env", f"TRINE_CACHE_PERSIST={persist}"])
        self.port = self.client.connection_pool.connection_kwargs["port"]
        self.client.config_set("maxmemory", "4gb")

    def load(self, count, keys, *command):
        """Starts to send a command with random numbers below `keys`. A turn has at most 256 commands."""
        options = ["-p", self.port, "-n", count, "-r", keys, "-c", 8, "-P", 32, "-q"]
        return subprocess.Popen(["redis-benchmark", *map(str, options), *command], stdout=subprocess.DEVNULL)

    def memory(self, field):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(rf"{field}:\s+(\d+) kB", status)[1]) * 1024

    def reset_peak(self):
        """Returns the present memory, which `peak` then begins with."""
        pathlib.Path(f"/proc/{self.process.pid}/clear_refs").write_text("5")
        return self.memory("VmRSS")

    def peak(self):
        return self.memory("VmHWM")

    def wait_idle(self):
        """Waits until the server uses no CPU: it has freed removed values, and written its files."""
        ticks = lambda: pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().split()[13:15]  # noqa: E731
        before = None
        while before != (before := ticks()) or self.client.info("persistence")["aof_rewrite_in_progress"]:
            time.sleep(0.5)

    def take_longest_turn_ms(self):
        self.wait_idle()
        longest = self.client.info("stats")["longest_turn_cpu_usec"] / 1000
        self.client.config_resetstat()
        return longest

    def save(self):
        """Begins `BGSAVE`. Returns a thread that ends with it."""

        def wait():
            while self.client.info("persistence")["rdb_bgsave_in_progress"]:
                time.sleep(0.2)

        self.client.bgsave(schedule=False)
        thread = threading.Thread(target=wait)
        thread.start()
        return thread


@contextlib.contextmanager
def started(persist, stock=None):
    with tempfile.TemporaryDirectory() as scratch:
        server = Server(scratch, persist, stock)
        try:
            yield server
        finally:
            stop(server.process)


def turns():
    """Rows: name, value, goal."""
    # Some of the random numbers are equal.
    count, numbers = LARGE * 101 // 100, 2_000_000_000
    with started("everysec") as server:
        server.take_longest_turn_ms()
        server.load(count, numbers, "SET", "{a}__rand_int__", "abc").wait()
        assert server.client.dbsize() >= LARGE
        yield "longest turn while 10 M keys `{a}…` are set, ms", server.take_longest_turn_ms(), 5
        server.save().join()
        yield "snapshot of these keys, ms", server.client.info("stats")["latest_fork_usec"] / 1000, 1
        server.client.flushall()
        yield "longest turn of `BGSAVE` and `FLUSHALL`, ms", server.take_longest_turn_ms(), 5
        server.load(count // 10, numbers, "SADD", "set", *["__rand_int__"] * 10).wait()
        assert server.client.scard("set") >= LARGE
        server.take_longest_turn_ms()
        server.client.delete("set")
        yield "longest turn of `DEL` of a set with 10 M members, ms", server.take_longest_turn_ms(), 5


def send_all(server, commands):
    """Sends commands whose replies have one line, and checks that none is an error."""
    with socket.create_connection(("127.0.0.1", server.port)) as connection:
        for first in range(0, len(commands), 1000):
            batch = commands[first : first + 1000]
            connection.sendall(b"".join(map(encode, batch)))
            replies = b""
            while replies.count(b"\n") < len(batch):
                replies += connection.recv(1 << 16)
            assert b"-" not in replies, replies[-200:]


def encode(command):
    """A command is a key with the size of its value, or with `None` to delete it."""
    key, size = command
    if size is None:
        return b"DEL %s\r\n" % key
    return b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n" % (len(key), key, size, bytes(size))


def fill_repeatedly(server, sizes):
    """Fills the memory with values of each range of sizes, and deletes three of four. Returns the peak, as share of the limit."""
    rng = random.Random(1)
    server.client.config_set("maxmemory", MAX_MEMORY)
    server.client.config_set("maxmemory-policy", "allkeys-lru")
    for turn, (least, most) in enumerate(sizes):
        writes, total = [], 0
        while total < 1.2 * MAX_MEMORY:
            size = int(math.exp(rng.uniform(math.log(least), math.log(most))))
            writes.append((b"%d:%d" % (turn, len(writes)), size))
            total += size
        send_all(server, writes)
        send_all(server, [(key, None) for key, _ in writes if rng.random() < 0.75])
    return server.peak() / MAX_MEMORY


def churn():
    with started("never") as server:
        yield "memory after four fills with 10 B to 100 KB, ÷ `max_memory`", fill_repeatedly(server, [(10, 100_000)] * 4), 1.3
    # The remaining small values lie between holes that are too small for the large ones. Only moving values would help.
    shift = [(10, 2000), (2000, 100_000)]
    with started("never") as server:
        yield "… after a fill with values below 2 KB, and one with larger values", fill_repeatedly(server, shift), None
    with started("never", "redis-server") as server:
        yield "… the same with Redis", fill_repeatedly(server, shift), None


def p99_us(server, is_done):
    """Writes to random keys at a fixed rate. Returns the 99th percentile of the delays."""
    delays, begin = [], time.monotonic()
    with socket.create_connection(("127.0.0.1", server.port)) as connection:
        while not is_done(begin):
            request, sent = encode((b"key:%012d" % random.randrange(SAVED_KEYS), 1000)), time.monotonic()
            connection.sendall(request)
            assert connection.recv(100) == b"+OK\r\n"
            delays.append((time.monotonic() - sent) * 1e6)
            time.sleep(max(0, begin + len(delays) / WRITES_PER_S - time.monotonic()))
    return statistics.quantiles(delays, n=100)[98]


def saving():
    with started("everysec") as server:
        send_all(server, [(b"key:%012d" % number, 1000) for number in range(SAVED_KEYS)])
        server.wait_idle()
        quiet = p99_us(server, lambda begin: time.monotonic() - begin > QUIET_S)
        yield f"p99 of {WRITES_PER_S} `SET`/s, µs", quiet, None
        before, save = server.reset_peak(), server.save()
        yield "… while 1 GB is saved, ÷ before", p99_us(server, lambda _: not save.is_alive()) / quiet, 2
        yield "memory meanwhile, ÷ before", server.peak() / before, 1.25
        load = server.load(10**9, SAVED_KEYS, "SET", "key:__rand_int__", "x" * 1000)
        try:
            for _ in range(3):
                server.save().join()
        finally:
            load.kill()
            load.wait()
        yield "memory while it is saved three times at full speed, ÷ before", server.peak() / before, 2


PARTS = {part.__name__: part for part in (turns, churn, saving)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=PARTS, help="measure this part; can be repeated (default: all)")
    missed, parts = [], parser.parse_args().only or PARTS
    print("| work | Trine | goal |\n|---|--:|--:|")
    for part in parts:
        for work, value, goal in PARTS[part]():
            print(f"| {work} | {value:.2f} | {goal or ''} |", flush=True)
            if goal and value > goal:
                missed.append(work)
    if missed:
        sys.exit("goals missed: " + "; ".join(missed))


if __name__ == "__main__":
    main()
