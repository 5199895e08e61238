"""Runs Celery's workers and a producer, and accounts for every job."""

import json
import pathlib
import re
import subprocess
import sys

import redis
from cache import ENDPOINT_PORT, Cache, url_of
from cluster import WAIT_S, until

HERE = pathlib.Path(__file__).resolve().parent
WORKER = "-m celery --app jobs worker --concurrency 1 --loglevel info --hostname"
COLUMNS = ["Workers that exited", "Refused", "Accepted", "Ran", "Still in the broker", "Dropped by a worker", "Lost in Trine", "Ran twice"]


class Workers:
    """One worker uses HAProxy. The other has a node's address, so that no health check shields it, as with a Kubernetes Service."""

    def __init__(self, cache: Cache, label: str):
        self.broker = redis.Redis.from_url(cache.url)
        self.directory = pathlib.Path(label)
        self.directory.mkdir()
        self.broker.flushall()
        _, _, spare = cache.roles()
        urls = {"balanced": cache.url, "direct": url_of(spare.ip, ENDPOINT_PORT)}
        self.workers = {name: self.spawn(name, f"{WORKER} {name}", url) for name, url in urls.items()}
        self.producer = self.spawn("producer", "-m jobs", cache.url)
        self.await_progress()

    def spawn(self, name: str, arguments: str, url: str) -> subprocess.Popen:
        environment = {"PYTHONPATH": HERE, "CELERY_BROKER_URL": url}
        with open(self.directory / f"{name}.log", "a") as log:
            return subprocess.Popen([sys.executable, *arguments.split()], cwd=self.directory, env=environment, stdout=log, stderr=log)

    def running(self) -> list[str]:
        return [name for name, process in self.workers.items() if process.poll() is None]

    def successes(self, name: str) -> int:
        return (self.directory / f"{name}.log").read_text().count("succeeded in")

    def await_progress(self) -> None:
        goals = {name: self.successes(name) + 10 for name in self.workers}
        until("each worker runs jobs, or has exited", lambda: all(self.successes(name) >= goals[name] for name in self.running()))

    def numbers(self, file: str) -> list[str]:
        path = self.directory / file
        return path.read_text().split() if path.exists() else []

    def received(self) -> set[str]:
        """The jobs that have reached a worker's socket."""
        texts = [path.read_text() for path in self.directory.glob("received-*")]
        return {number for text in texts for number in re.findall(r'"id": "(\d+)"', text)}

    def in_broker(self) -> set[str]:
        """Celery delivers the unacknowledged jobs again after its visibility timeout."""
        queued = [json.loads(text) for text in self.broker.lrange("celery", 0, -1)]
        unacknowledged = [json.loads(text)[0] for text in self.broker.hvals("unacked")]
        return {message["headers"]["id"] for message in queued + unacknowledged}

    def finish(self, interruptions: int, graceful: bool) -> tuple[list, list[str]]:
        """Returns the cells for `COLUMNS`, and the problems."""
        self.await_progress()
        # The fault has broken this connection.
        self.broker.close()
        (self.directory / "stop").touch()
        self.producer.wait(WAIT_S)
        until("the queue is empty", lambda: not self.running() or self.broker.llen("celery") == 0)
        exited = sorted(set(self.workers) - set(self.running()))
        for process in self.workers.values():
            process.terminate()
            process.wait(WAIT_S)

        accepted = set(self.numbers("accepted"))
        runs = self.numbers("ran")
        missing = accepted - set(runs)
        lost = missing - self.in_broker()
        received = self.received()
        dropped = lost & received
        lost_in_trine = lost - received
        problems = [f"the worker `{name}` has exited" for name in exited]
        # A job is unprotected from `BRPOP` until the worker's next command.
        if len(lost) > interruptions * len(self.workers):
            problems.append(f"too many jobs were lost: {sorted(dropped)} by workers, and {sorted(lost_in_trine)} in Trine")
        if graceful and lost_in_trine:
            problems.append(f"Trine has accepted these jobs, but sent them to no worker: {sorted(lost_in_trine)}")
        if unrecorded := set(runs) - received:
            problems.append(f"these jobs ran, but are in no record of a socket: {sorted(unrecorded)}")
        counts = map(len, [self.numbers("refused"), accepted, accepted - missing, missing - lost, dropped, lost_in_trine])
        return [f"{len(exited)} of {len(self.workers)}", *counts, len(runs) - len(set(runs))], problems
