"""Client libraries write to a cache in the mode `auto` while it grows, shrinks, fails over and changes its addresses.

All use TLS and a login, and no acknowledged write may be lost. TRINE_BIN is the server's binary. `python/run --prepare` installs the
client library of this script into python/.venv. The contract of a writer is in ../README.md.
"""

import argparse
import contextlib
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from nodes import expect, until
from redis.cluster import RedisCluster
from launcher import PASSWORD, Process, cluster_options, reserve_port, trine_binary, trine_command

HERE = Path(__file__).resolve().parent
SUITES = {"python": ["redis-py"], "node": ["ioredis", "node-redis"], "go": ["go-redis"], "java": ["jedis", "lettuce", "redisson"]}
KEYS = 64
WRITES_PER_SECOND = 20
UNANSWERED_MAX = 8
MOVES_SECONDS_MAX = 300
RECOVERY_SECONDS_MAX = 120
# With two replicas, every shard accepts writes while a node is down. So clients must find the new primaries, and cannot just wait.
SERVER = (
    "server --data . --tls-cert ../tls.crt --tls-key ../tls.key --tls-plaintext refuse"
    " --cache-cluster auto --cache-acks replica --cache-stores 3 --cache-replicas 2"
)


class Member(Process):
    """A node of the cluster. Its command changes with its address."""

    def __init__(self, name, host, scratch):
        super().__init__(f"{scratch}/{name}", command=None)
        self.name, self.host = name, host


class Cluster:
    def __init__(self, scratch):
        self.scratch = scratch
        self.authority = f"{scratch}/tls.crt"
        self.api, self.peer, self.port = reserve_port(), reserve_port(), reserve_port(3)
        network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}"
        self.unused_hosts = [f"{network}.{number}" for number in range(1, 8)]
        self.nodes, self.removed = [], []
        names = ",".join(f"IP:{host}" for host in self.unused_hosts)
        certificate = (
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 2 -subj /CN=trine -keyout tls.key -out tls.crt"
            f" -addext subjectAltName={names} -addext basicConstraints=critical,CA:FALSE"
        )
        subprocess.run(certificate.split(), cwd=scratch, check=True, capture_output=True)

    def add(self, *names):
        added = [Member(name, self.unused_hosts.pop(0), self.scratch) for name in names]
        self.nodes += added
        self.start(*added)

    def start(self, *nodes):
        peers = [f"{node.host}:{self.peer}" for node in self.nodes]
        for node in nodes:
            line = f"{SERVER} --name {node.name} --listen-api {node.host}:{self.api} --listen-redis {node.host}:{self.port}"
            node.command = trine_command(*line.split(), *cluster_options(f"{node.host}:{self.peer}", peers))
            node.spawn()
        for node in self.nodes:
            node.await_ready()

    def trine(self, line):
        """Runs a command of the operator at the newest node."""
        server = f"https://{self.nodes[-1].host}:{self.api}"
        environment = {"HOME": self.scratch, "TRINE_SERVER": server, "TRINE_CA_FILE": self.authority}
        return subprocess.check_output([trine_binary(), *line.split()], cwd=self.nodes[-1].directory, env=environment, timeout=MOVES_SECONDS_MAX)

    def shards(self):
        return json.loads(self.trine("cache shards -o json"))["shards"]

    def primary_nodes(self):
        """The name of the node of each shard's primary."""
        return [shard["primary"]["store"].split("/")[0] for shard in self.shards()]

    def slot_counts(self):
        return [sum(last - first + 1 for first, last in shard["slots"]) for shard in self.shards()]

    def stop(self):
        for node in self.nodes + self.removed:
            node.kill()


@dataclass
class Write:
    key: str
    phase: str
    outcome: str | None = None


class Writer:
    """The process of one library. The number that a write appends is its position in `writes`."""

    def __init__(self, suite, library, cluster):
        self.library, self.keys = library, [f"{library}:{number}" for number in range(KEYS)]
        self.writes, self.phase = [], None
        self.room = threading.Semaphore(UNANSWERED_MAX)
        hosts = ",".join(node.host for node in cluster.nodes)
        server = {"REDIS_HOSTS": hosts, "REDIS_PORT": str(cluster.port), "REDIS_PASSWORD": PASSWORD, "REDIS_CA": cluster.authority}
        self.log = Path(cluster.scratch, f"{library}.log")
        with self.log.open("w") as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log, "text": True}
            self.process = subprocess.Popen([HERE / suite / "run", "--write", library], env=os.environ | server, **pipes)
        for work in (self.send, self.receive):
            threading.Thread(target=work, daemon=True).start()

    def send(self):
        keys = itertools.cycle(self.keys)
        with contextlib.suppress(BrokenPipeError):
            while True:
                time.sleep(1 / WRITES_PER_SECOND)
                if (phase := self.phase) and self.room.acquire(blocking=False):
                    self.writes.append(Write(next(keys), phase))
                    os.write(self.process.stdin.fileno(), f"{self.writes[-1].key} {len(self.writes) - 1}\n".encode())

    def receive(self):
        for line in self.process.stdout:
            number, outcome = line.strip().split(" ", 1)
            self.writes[int(number)].outcome = outcome
            self.room.release()

    def has_recovered(self, since):
        """Whether the writes before the number `since` are answered, and later ones are acknowledged for every key."""
        acknowledged = {write.key for write in self.writes[since:] if write.outcome == "ok"}
        return len(acknowledged) == KEYS and all(write.outcome for write in self.writes[:since])

    def count(self, reader):
        """Compares the lists with the writes, and returns the counts of each phase."""
        found = Counter((key, int(number)) for key in self.keys for number in reader.lrange(key, 0, -1))
        counts = {}
        for number, write in enumerate(self.writes):
            copies, is_ok = found.pop((write.key, number), 0), write.outcome == "ok"
            counts.setdefault(write.phase, Counter()).update(acked=is_ok, errors=not is_ok, repeated=copies > 1, lost=is_ok and not copies)
        expect(list(found), [])
        return counts


def recover(writers):
    """Waits until each library has written to all its keys again."""
    marks = {writer: len(writer.writes) for writer in writers}
    with contextlib.suppress(TimeoutError):
        until(lambda: all(writer.has_recovered(since) for writer, since in marks.items()), RECOVERY_SECONDS_MAX, pause=0.25)
    if stuck := [writer.library for writer, since in marks.items() if not writer.has_recovered(since)]:
        raise SystemExit(f"in the phase {writers[0].phase}, these do not write to all keys: {', '.join(stuck)}")


def start(cluster, _writers):
    cluster.trine("login --password-file password")
    expect(len(cluster.shards()), 3)


def growth(cluster, _writers):
    cluster.add("n4")
    cluster.trine("login --password-file password")
    until(lambda: cluster.slot_counts() == [4096] * 4, MOVES_SECONDS_MAX, pause=1)


def drain(cluster, _writers):
    # The command gives up during an election, which a busy machine can cause. Another call continues the drain.
    until(lambda: cluster.trine("cluster remove n1") is not None, MOVES_SECONDS_MAX, pause=1)
    expect(len(cluster.shards()), 3)
    cluster.removed.append(cluster.nodes.pop(0))
    cluster.removed[-1].kill(signal.SIGTERM)


def failover(cluster, writers):
    primaries = cluster.primary_nodes()
    node = max(cluster.nodes, key=lambda node: primaries.count(node.name))
    node.kill()
    recover(writers)
    cluster.start(node)


def addresses(cluster, writers):
    for node in cluster.nodes:
        # node-redis knows only its seeds and the primaries. The seeds are old addresses here, so a primary must remain.
        until(lambda node=node: set(cluster.primary_nodes()) != {node.name}, MOVES_SECONDS_MAX, pause=1)
        recover(writers)
        node.kill(signal.SIGTERM)
        node.host = cluster.unused_hosts.pop(0)
        cluster.start(node)


PHASES = (start, growth, drain, failover, addresses)
# Only here, a connection ends between a write and its reply. A library that then sends the write again appends it twice.
MAY_REPEAT = ("failover", "addresses")


def play(cluster, writers):
    for phase in PHASES:
        began = time.monotonic()
        for writer in writers:
            writer.phase = phase.__name__
        phase(cluster, writers)
        recover(writers)
        # A write that is still under way would count for this phase, but suffer from the next one.
        for writer in writers:
            writer.phase = None
        until(lambda: all(write.outcome for writer in writers for write in writer.writes))
        print(f"{phase.__name__}: {time.monotonic() - began:.0f} s", file=sys.stderr)


def report(cluster, writers):
    """Prints the table, and fails if a write is lost or repeated without a reason."""
    login = {"username": "nacos", "password": PASSWORD, "ssl": True, "ssl_ca_certs": cluster.authority}
    reader = RedisCluster(cluster.nodes[0].host, cluster.port, **login)
    row = ("{:<12}" + "{:>16}" * len(PHASES)).format
    print("acknowledged/errors/repeated/lost", row("library", *(phase.__name__ for phase in PHASES)), sep="\n")
    faults = []
    for writer in writers:
        counts = writer.count(reader)
        print(row(writer.library, *("{acked}/{errors}/{repeated}/{lost}".format_map(count) for count in counts.values())))
        for phase, count in counts.items():
            if count["lost"] or (count["repeated"] and phase not in MAY_REPEAT):
                faults.append(f"{writer.library} in the phase {phase}")
    if faults:
        raise SystemExit(f"writes are lost or repeated: {', '.join(faults)}")


def print_errors(writer):
    errors = Counter((write.phase, write.outcome or "no answer") for write in writer.writes if write.outcome != "ok")
    for (phase, error), count in errors.most_common(3):
        print(f"{writer.library}, {phase}: {count} times {error[:160]}", file=sys.stderr)


def main():
    libraries = {library: suite for suite, libraries in SUITES.items() for library in libraries}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"a suite or a library (default: all): {SUITES}")
    names = set(parser.parse_args().names or SUITES)
    if unknown := names - {*SUITES, *libraries}:
        parser.error(f"unknown: {', '.join(unknown)}; the suites and their libraries are {SUITES}")
    chosen = {library: suite for library, suite in libraries.items() if names & {library, suite}}
    subprocess.run([HERE / "run", "--prepare", *set(chosen.values())], check=True)

    with tempfile.TemporaryDirectory() as scratch:
        cluster, writers = Cluster(scratch), []
        try:
            cluster.add("n1", "n2", "n3")
            writers += (Writer(suite, library, cluster) for library, suite in chosen.items())
            play(cluster, writers)
            report(cluster, writers)
        except BaseException:
            logs = [(node.name, node.log()) for node in cluster.nodes] + [(writer.library, writer.log.read_text()) for writer in writers]
            for name, log in logs:
                print(f"--- {name}", *log.splitlines()[-15:], sep="\n", file=sys.stderr)
            raise
        finally:
            for writer in writers:
                writer.process.kill()
                print_errors(writer)
            cluster.stop()


if __name__ == "__main__":
    main()
