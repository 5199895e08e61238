"""Runs the counter programs, and judges what they print."""

import collections
import dataclasses
import os
import pathlib
import re
import subprocess
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
SUITES = HERE.parent / "conformance/cache"
CLASS_PATH = f"{HERE}/.build:{SUITES}/java/target/classes:{SUITES}/java/target/lib/*"
JAVA = ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", CLASS_PATH, "Counter"]
COMMANDS = {
    "Lettuce": [*JAVA, "lettuce"],
    "Jedis": [*JAVA, "jedis"],
    "Redisson": [*JAVA, "redisson"],
    "redis-py": [SUITES / "python/.venv/bin/python", HERE / "counter.py"],
    "go-redis": [HERE / ".build/counter"],
    "ioredis": ["node", HERE / "counter.js"],
}
# Shorter than the minute after which Lettuce gives up on a call.
PAUSE_S_MAX = 30
# redis-py replaces the error code with a class name.
REDIRECT = re.compile("READONLY|MOVED|ReadOnlyError|MovedError")


@dataclasses.dataclass(frozen=True)
class Call:
    ended: float
    # The reply to INCR, or an error message.
    outcome: int | str

    def succeeded(self) -> bool:
        return isinstance(self.outcome, int)


def miscounts(outcomes: list[int | str]) -> tuple[int, int]:
    """Returns how many increments of a new key were repeated, and how many were lost. A failed call may have run once.

    >>> miscounts([1, "timeout", 2, "timeout", 4])
    (0, 0)
    >>> miscounts([1, "timeout", 2, 4, "timeout", 7])
    (2, 0)
    >>> miscounts([1, 2, 3, "timeout", 2])
    (0, 2)
    """
    repeated = lost = 0
    lowest = highest = 1
    for outcome in outcomes:
        if isinstance(outcome, str):
            highest += 1
            continue
        repeated += max(0, outcome - highest)
        lost += max(0, lowest - outcome)
        lowest = highest = outcome + 1
    return repeated, lost


class Result:
    """What the clients of one library saw between two times. Only `redirects` and the miscounts include their start."""

    def __init__(self, histories: list[list[Call]], start: float, end: float):
        self.calls = self.redirects = self.repeated = self.lost = 0
        self.pause_s = 0.0
        self.errors = collections.Counter()
        for history in histories:
            calls = [call for call in history if start <= call.ended <= end]
            self.calls += len(calls)
            self.errors.update(call.outcome for call in calls if not call.succeeded())
            times = [start, *(call.ended for call in calls if call.succeeded()), end]
            self.pause_s = max(self.pause_s, *(later - earlier for earlier, later in zip(times, times[1:])))
            self.redirects += sum(1 for call in history if REDIRECT.search(str(call.outcome)))
            repeated, lost = miscounts([call.outcome for call in history])
            self.repeated += repeated
            self.lost += lost

    def problems(self, graceful: bool) -> list[str]:
        problems = []
        if self.pause_s >= PAUSE_S_MAX:
            problems.append(f"no call succeeded for {self.pause_s:.0f} s")
        if self.redirects:
            problems.append(f"{self.redirects} calls got READONLY or MOVED")
        if graceful and (self.repeated or self.lost):
            problems.append(f"{self.repeated} increments were repeated, and {self.lost} were lost")
        return problems


class Library:
    """A process with one client for each key."""

    def __init__(self, name: str, url: str):
        self.name = name
        self.histories: dict[str, list[Call]] = {}
        environment = {"PATH": os.environ["PATH"], "NODE_PATH": SUITES / "node/node_modules"}
        with open(f"{name}.log", "a") as log:
            streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
            self.process = subprocess.Popen([*COMMANDS[name], url], env=environment, text=True, **streams)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def add_client(self, label: str) -> list[Call]:
        """Returns the client's history, which keeps growing."""
        key = f"{self.name}:{label}"
        self.histories[key] = []
        print(key, file=self.process.stdin, flush=True)
        return self.histories[key]

    def read(self) -> None:
        with open(f"{self.name}.calls", "a") as log:
            for line in self.process.stdout:
                log.write(f"{time.time():.3f} {line}")
                key, outcome = line.rstrip().split(" ", 1)
                self.histories[key].append(Call(time.monotonic(), int(outcome) if outcome.isdigit() else outcome))

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()
        self.reader.join()
