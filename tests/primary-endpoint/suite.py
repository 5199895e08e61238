"""Runs all libraries through each fault. Prints Markdown tables to stdout, and progress to stderr."""

import argparse
import doctest
import pathlib
import signal
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "applications"))
import libraries
import throughput
from cache import Cache
from cluster import POLL_S, Unmet, stop, until
from libraries import COMMANDS, PAUSE_S_MAX, Call, Library, Result
from main import print_table

COLUMNS = ["Fault", "Library", "Longest pause", "Failed calls", "Repeated `INCR`", "Lost `INCR`"]
# A client works if this many calls in a row succeed. That is more than any library's pool has idle connections.
STREAK = 100


def note(text: str) -> None:
    print(time.strftime("%T", time.gmtime()), text, file=sys.stderr)


def works_since(history: list[Call], start: float) -> bool:
    return sum(call.succeeded() and call.ended > start for call in history[-STREAK:]) == STREAK


class Clients:
    """Each library gets one client through each node, so a fault always hits both local and relayed connections."""

    def __init__(self, cache: Cache, label: str):
        self.libraries = [Library(name, cache.url) for name in COMMANDS]
        self.problems = []
        for node in cache.nodes:
            cache.send_new_connections_to([node])
            histories = [library.add_client(f"{label}:{node.name}") for library in self.libraries]
            until(f"all libraries have called through {node.name}", lambda: all(histories))
            if int(cache.balancer.statistics(node.name)["scur"]) == 0:
                raise Unmet(f"HAProxy has no connections to {node.name}")
        cache.send_new_connections_to(cache.nodes)

    def expect_progress(self, when: str) -> None:
        start = time.monotonic()
        stuck = {key: history for library in self.libraries for key, history in library.histories.items()}
        while stuck and time.monotonic() < start + PAUSE_S_MAX:
            time.sleep(POLL_S)
            stuck = {key: history for key, history in stuck.items() if not works_since(history, start)}
        note(f"{when}: {len(stuck)} clients are stuck")
        if stuck:
            self.problems.append(f"{when}, these clients did not work: {', '.join(stuck)}")


def rolling_restart(cache: Cache, clients: Clients) -> None:
    """In this order, the primary moves twice."""
    for node in cache.roles():
        stop([node], signal.SIGTERM)
        if node.process.returncode != 0:
            raise Unmet(f"{node.name} has exited with {node.process.returncode}")
        clients.expect_progress(f"while {node.name} was stopped")
        node.start()
        cache.await_healthy()


def kill(cache: Cache, clients: Clients) -> None:
    primary, _, _ = cache.roles()
    stop([primary])
    cache.await_status(primary, "DOWN")
    clients.expect_progress(f"while {primary.name} was dead")
    primary.start()


def silence(cache: Cache, clients: Clients) -> None:
    primary, _, _ = cache.roles()
    primary.set_cable("down")
    cache.await_status(primary, "DOWN")
    clients.expect_progress(f"while {primary.name} was silent")
    primary.set_cable("up")


FAULTS = {"restart": ("Rolling restart", rolling_restart), "kill": ("Killed primary", kill), "silence": ("Silent host", silence)}


def play(cache: Cache, name: str) -> tuple[list[list], list[str]]:
    """Returns the table's rows, and the problems."""
    title, fault = FAULTS[name]
    note(title)
    clients = Clients(cache, name)
    clients.expect_progress("before the fault")
    start = time.monotonic()
    fault(cache, clients)
    cache.await_healthy()
    clients.expect_progress("after the fault")
    end = time.monotonic()
    rows = []
    problems = list(clients.problems)
    for library in clients.libraries:
        library.stop()
        result = Result(list(library.histories.values()), start, end)
        failed = f"{result.errors.total():,} of {result.calls:,}"
        rows.append([title, library.name, f"{result.pause_s:.1f} s", failed, result.repeated, result.lost])
        problems += [f"{library.name}: {problem}" for problem in result.problems(graceful=fault is rolling_restart)]
        for error, count in result.errors.most_common(3):
            note(f"{library.name}, {count} times: {error:.160}")
    return rows, [f"{title}: {problem}" for problem in problems]


def parse_arguments() -> argparse.Namespace:
    parts = [*FAULTS, "throughput"]
    parser = argparse.ArgumentParser(prog="run", description=__doc__)
    parser.add_argument("parts", nargs="*", default=parts, metavar="PART", help=", ".join(parts))
    parser.add_argument("--store-ports", action="store_true", help="balance over the stores' own ports, which must fail")
    arguments = parser.parse_args()
    if not set(arguments.parts) <= set(parts):
        parser.error(f"the parts are: {', '.join(parts)}")
    if arguments.store_ports and "throughput" in arguments.parts:
        parser.error("--store-ports cannot measure the endpoint's throughput: name a fault, such as kill")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    if doctest.testmod(libraries).failed:
        return 1
    cache = Cache(arguments.store_ports)
    outcomes = [play(cache, name) for name in arguments.parts if name in FAULTS]
    if outcomes:
        print_table(COLUMNS, [row for rows, _ in outcomes for row in rows])
        print()
    failures = [problem for _, problems in outcomes for problem in problems]
    for failure in failures:
        note(f"FAILED: {failure}")
    if "throughput" in arguments.parts:
        print_table(throughput.COLUMNS, throughput.compare(cache))
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
