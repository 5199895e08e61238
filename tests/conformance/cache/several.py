"""An evicting cache and a linearizable queue share three machines, and leave each other alone.

The second cache and the logins come from the commands of docs/operate/cache/several.md. A machine is a loopback address with two
processes. TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import contextlib
import json
import os
import random
import re
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import redis
from launcher import Process, reserve_ports, trine_binary
from nodes import STEP_SECONDS_MAX, expect, until

GUIDE = Path(__file__).resolve().parents[3] / "docs/operate/cache/several.md"
# Distances from a process's first port.
API, PEER, STORE, ENDPOINT = range(4)
PORT_OFFSETS = {"default": 0, "queue": 100}
CACHE_MEBIBYTES = 4
FILLER = "x" * (1 << 16)
WRITES_PER_STEP = 10
COMMAND_SECONDS_MAX = 180


def guide(heading: str) -> str:
    """The first shell block after a heading of the guide."""
    section = GUIDE.read_text().split(f"## {heading}\n")[1]
    return re.findall(r"```sh[^\n]*\n(.*?)```", section, re.DOTALL)[0]


@dataclass
class Machine:
    name: str
    host: str
    # By the name of their cache.
    processes: dict[str, Process] = field(default_factory=dict)


class Cluster:
    def __init__(self, scratch: Path) -> None:
        self.scratch = scratch
        self.first_port = reserve_ports([offset + port for offset in PORT_OFFSETS.values() for port in (API, PEER, STORE, ENDPOINT)])
        network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}"
        self.machines = [Machine(f"n{number}", f"{network}.{number}") for number in (1, 2, 3)]
        self.running = list(self.machines)
        (scratch / "trine").symlink_to(trine_binary())

    def port(self, cache: str, port: int) -> int:
        return self.first_port + PORT_OFFSETS[cache] + port

    def shell(self, script: str) -> str:
        """Runs commands on the operator's workstation."""
        servers = ",".join(f"{machine.host}:{self.port('default', API)}" for machine in self.running)
        environment = {"HOME": str(self.scratch), "PATH": f"{self.scratch}:{os.environ['PATH']}", "TRINE_SERVER": servers}
        return subprocess.check_output(["bash", "-ec", script], cwd=self.scratch, env=environment, text=True, timeout=COMMAND_SECONDS_MAX)

    def query(self, command: str) -> Any:
        return json.loads(self.shell(f"trine {command} --output json"))

    def deploy(self) -> None:
        for machine in self.machines:
            self.write_settings(machine)
            self.start(machine, "default", "trine.toml")
        self.await_ready()
        self.shell("trine login --password-file n1/default/password")
        [add_cache] = re.findall(r"sudo (trine init .*)", guide("Start the cache"))
        for machine in self.machines:
            # With less memory, so that the queue fills quickly.
            self.shell(re.sub(r"\d+MiB", f"{CACHE_MEBIBYTES}MiB", add_cache) + f" --file {machine.name}/trine.toml")
            self.start(machine, "queue", "queue.toml")
        self.await_ready()
        self.shell(guide("Create the logins"))

    def write_settings(self, machine: Machine) -> None:
        folder = self.scratch / machine.name
        folder.mkdir()
        (folder / "trine.toml").write_text(f"""
            name = "{machine.name}"
            data = "{folder}/data"
            join = {json.dumps([f"{other.host}:{self.port('default', PEER)}" for other in self.machines])}
            expect = 3
            cluster_secret_file = "{folder}/default/secret"
            admin_password_file = "{folder}/default/password"
            [listen]
            api = "{machine.host}:{self.port('default', API)}"
            grpc = ""
            peer = "{machine.host}:{self.port('default', PEER)}"
            redis = "{machine.host}:{self.port('default', STORE)}"
            redis_primary = "{machine.host}:{self.port('default', ENDPOINT)}"
            [cache]
            cluster = "single"
            replicas = 1
            max_memory = "{CACHE_MEBIBYTES}MiB"
            eviction = "allkeys-lru"
        """)

    def start(self, machine: Machine, cache: str, file: str) -> None:
        folder = self.scratch / machine.name
        # Without a time limit, a script blocks its cache until the test ends it.
        command = [trine_binary(), "server", "--file", str(folder / file), "--cache-script-time-limit=0s", "--output=json"]
        machine.processes[cache] = Process(folder / cache, command)
        machine.processes[cache].spawn()

    def await_ready(self) -> None:
        for machine in self.machines:
            for process in machine.processes.values():
                process.await_ready()

    def primary_machine(self, cache: str) -> Machine:
        [shard] = [shard for shard in self.query("cache shards")["shards"] if shard["cache"] == cache]
        [machine] = [machine for machine in self.machines if shard["primary"]["store"].startswith(machine.name)]
        return machine

    @contextlib.contextmanager
    def without(self, machine: Machine) -> Iterator[None]:
        """Kills all processes of a machine at once, and starts them again afterwards."""
        self.running.remove(machine)
        for process in machine.processes.values():
            process.process.kill()
        yield
        for process in machine.processes.values():
            process.kill()
            process.spawn()
        self.running.append(machine)
        self.await_ready()

    def change_config(self) -> None:
        content = f"number={random.getrandbits(64)}"
        until(lambda: self.shell(f"echo {content} | trine config put app.properties - --output json"))
        expect(self.shell("trine config get app.properties").strip(), content)


class Application:
    """Uses one cache with its password alone, and remembers what it has appended to the list `jobs`."""

    def __init__(self, cluster: Cluster, cache: str) -> None:
        self.cluster, self.cache = cluster, cache
        self.password = (cluster.scratch / f"{cache}.password").read_text().strip()
        self.jobs: list[str] = []

    def connect(self, **options: Any) -> redis.Redis:
        """A client that repeats no command."""
        defaults = {"password": self.password, "socket_timeout": STEP_SECONDS_MAX, "retry": None, "decode_responses": True}
        return redis.Redis(self.cluster.running[0].host, self.cluster.port(self.cache, ENDPOINT), **(defaults | options))

    def await_writable(self) -> None:
        until(lambda: self.connect().delete("absent") == 0)

    def work(self) -> None:
        """No command may fail, and all earlier jobs must still be there."""
        with self.connect() as client:
            for _ in range(WRITES_PER_STEP):
                self.jobs.append(f"{self.cache}:{len(self.jobs)}")
                client.rpush("jobs", self.jobs[-1])
            expect(client.lrange("jobs", 0, -1), self.jobs)
            expect(client.dbsize(), 1)

    def flush(self) -> None:
        self.connect().flushall()
        self.jobs.clear()
        expect(self.connect().dbsize(), 0)

    def fill(self) -> None:
        """Writes twice as much as fits."""
        with self.connect() as client:
            for number in range(2 * (CACHE_MEBIBYTES << 20) // len(FILLER)):
                client.set(f"filler:{number}", FILLER)


def is_refused(client: redis.Redis, error: type[redis.RedisError]) -> bool:
    try:
        client.flushall()
    except error:
        return True
    return False


def only_the_first_nodes_vote(cluster: Cluster, pages: Application, queue: Application) -> None:
    members = cluster.query("cluster members")["members"]
    expect(len(members), 6)
    expect(sorted(member["node"] for member in members if member["role"] == "voter"), ["n1", "n2", "n3"])
    until(lambda: "nothing needs attention" in cluster.shell("trine cluster warnings 2>&1"))


def wrong_password_is_refused(cluster: Cluster, pages: Application, queue: Application) -> None:
    for own, other in ((pages, queue), (queue, pages)):
        for protocol in (2, 3):
            expect(is_refused(own.connect(password=other.password, protocol=protocol), redis.AuthenticationError), True)
    # The account is valid, but has no permission here.
    expect(is_refused(pages.connect(username="queue", password=queue.password), redis.exceptions.NoPermissionError), True)


def full_cache_evicts_no_job(cluster: Cluster, pages: Application, queue: Application) -> None:
    pages.fill()
    expect(pages.connect().info("stats")["evicted_keys"] > 0, True)
    queue.work()
    pages.flush()


def full_queue_stops_no_cache_write(cluster: Cluster, pages: Application, queue: Application) -> None:
    try:
        queue.fill()
    except redis.OutOfMemoryError:
        expect(queue.connect().lrange("jobs", 0, -1), queue.jobs)
    else:
        raise SystemExit("the queue has accepted more than its limit")
    pages.work()
    queue.flush()


def flush_leaves_the_other_cache(cluster: Cluster, pages: Application, queue: Application) -> None:
    for own, other in ((pages, queue), (queue, pages)):
        own.flush()
        other.work()
        own.work()


def endless_script_blocks_only_its_cache(cluster: Cluster, pages: Application, queue: Application) -> None:
    for own, other in ((pages, queue), (queue, pages)):
        with own.connect(single_connection_client=True) as script, own.connect(single_connection_client=True) as observer:
            script.connection.send_command("EVAL", "while true do end", 0)
            until(lambda: is_busy(observer))
            other.work()
            cluster.change_config()
            expect(is_busy(observer), True)
            observer.script_kill()
        own.await_writable()


def is_busy(client: redis.Redis) -> bool:
    try:
        client.get("absent")
    except redis.ResponseError as error:
        return str(error).startswith("BUSY")
    return False


def frozen_queue_takes_no_quorum(cluster: Cluster, pages: Application, queue: Application) -> None:
    """Half of all nodes are silent."""
    frozen = [machine.processes["queue"].process for machine in cluster.machines]
    for process in frozen:
        process.send_signal(signal.SIGSTOP)
    until(lambda: sum(member["state"] == "down" for member in cluster.query("cluster members")["members"]) == len(frozen))
    pages.work()
    cluster.change_config()
    for process in frozen:
        process.send_signal(signal.SIGCONT)
    queue.await_writable()


def both_survive_a_lost_machine(cluster: Cluster, pages: Application, queue: Application) -> None:
    for cache in PORT_OFFSETS:
        machine = cluster.primary_machine(cache)
        cluster.shell(f"trine cluster ok-to-stop {machine.name} {machine.name}-queue --wait")
        queue.work()
        # Only the queue promises to keep a write that no replica has confirmed.
        with pages.connect() as client:
            client.rpush("jobs", cache)
            pages.jobs.append(cache)
            expect(client.wait(1, 0), 1)
        with cluster.without(machine):
            for application in (pages, queue):
                application.await_writable()
                application.work()
            cluster.change_config()


STEPS = [
    only_the_first_nodes_vote,
    wrong_password_is_refused,
    full_cache_evicts_no_job,
    full_queue_stops_no_cache_write,
    flush_leaves_the_other_cache,
    endless_script_blocks_only_its_cache,
    frozen_queue_takes_no_quorum,
    both_survive_a_lost_machine,
]


def run(cluster: Cluster) -> None:
    cluster.deploy()
    pages, queue = Application(cluster, "default"), Application(cluster, "queue")
    for step in STEPS:
        step(cluster, pages, queue)
        for application in (pages, queue):
            application.await_writable()
            application.work()
        print(f"ok {step.__name__}", flush=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as scratch:
        cluster = Cluster(Path(scratch))
        try:
            run(cluster)
        except BaseException:
            for machine in cluster.machines:
                for cache, process in machine.processes.items():
                    print(f"--- {machine.name}, {cache}", *process.log().splitlines()[-15:], sep="\n")
            raise
        finally:
            for machine in cluster.machines:
                for process in machine.processes.values():
                    process.kill()


if __name__ == "__main__":
    main()
