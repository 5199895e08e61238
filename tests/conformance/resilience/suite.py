"""A stale list costs no call if the caller has retries and a circuit breaker.

Three providers register at n1. Two callers know only n3, and call all the time. Then n3 is cut off, and one provider is
killed, so both callers keep a list with a dead instance. The guarded caller must not fail once. The plain caller is the
control: it must fail, or the fault has shown nothing.
"""

import collections
import json
import pathlib
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
import apps
from apps import START_S, App, Unmet, await_count, http, until, want
from launcher import trine_binary

SERVICE = "stock"
# Calls of each caller that a phase must see.
CALLS_MIN = 60
PAUSE_S = 0.02

started: list[App] = []
providers: dict[int, App] = {}
callers: dict[str, "Traffic"] = {}
dead: list[int] = []


class Traffic(threading.Thread):
    """Calls through one caller, until the suite ends."""

    def __init__(self, url: str):
        super().__init__(daemon=True)
        self.url = url
        # For each call the port of the provider that has answered, or the error.
        self.outcomes: list[int | str] = []
        self.ended = threading.Event()

    def run(self) -> None:
        while not self.ended.wait(PAUSE_S):
            try:
                self.outcomes.append(int(http(f"{self.url}/call/{SERVICE}")))
            except Exception as error:  # Every error is a failed call.
                self.outcomes.append(repr(error))

    def ask(self, path: str):
        return json.loads(http(f"{self.url}/{path}"))

    def next_calls(self) -> list[int | str]:
        first = len(self.outcomes)
        until(lambda: want(len(self.outcomes) >= first + CALLS_MIN, True), START_S)
        return self.outcomes[first:]


def failures(outcomes: list[int | str]) -> list[str]:
    return [outcome for outcome in outcomes if isinstance(outcome, str)]


def lab(*words: str) -> None:
    subprocess.run([trine_binary(), "--server", apps.CHECK_ADDRESS, "lab", *words], check=True, capture_output=True)


def start(name: str, main: str, service: str, registry: str, *properties: str) -> App:
    started.append(App(name, f"dev.trine.resilience.{main}", *properties, APP_NAME=service, APP_REGISTRY=registry))
    return started[-1]


def port_of(app: App) -> int:
    number = app.await_line("register finished", 3 * START_S)
    line = app.lines()[number - 1]
    return int(line.split(" register finished")[0].rsplit(":", 1)[1])


def starts() -> None:
    for app in [start(f"provider-{n}", "provider.Provider", SERVICE, apps.CHECK_ADDRESS) for n in (1, 2, 3)]:
        providers[port_of(app)] = app
    await_count(SERVICE, 3)
    guards = {"guarded": "-Dguarded=true", "plain": "-Dguarded=false"}
    for app in [start(name, "caller.Caller", name, apps.ADDRESS, guard) for name, guard in guards.items()]:
        callers[app.name] = Traffic(f"http://127.0.0.1:{port_of(app)}")


def all_instances_called() -> None:
    for caller in callers.values():
        until(lambda: want(caller.ask(f"instances/{SERVICE}"), sorted(providers)))
        # The first calls load classes, which can take longer than a timeout.
        for port in providers:
            until(lambda: want(http(f"{caller.url}/call/{SERVICE}"), str(port)), START_S)
        caller.start()
        want(set(caller.next_calls()), set(providers))


def list_goes_stale() -> None:
    lab("split", "n3")
    dead.append(min(providers))
    providers[dead[0]].kill()
    await_count(SERVICE, 2)
    for caller in callers.values():
        caller.next_calls()
        want(caller.ask(f"instances/{SERVICE}"), sorted(providers))


def plain_caller_fails() -> None:
    if not failures(callers["plain"].outcomes):
        raise Unmet("the control has no failed call")


def circuit_opens() -> None:
    circuits = callers["guarded"].ask("open-circuits")
    want({address: skipped > 0 for address, skipped in circuits.items()}, {f"127.0.0.1:{dead[0]}": True})


def heal_corrects_list() -> None:
    lab("heal")
    living = set(providers) - set(dead)
    for caller in callers.values():
        until(lambda: want(caller.ask(f"instances/{SERVICE}"), sorted(living)))
        until(lambda: want(set(caller.next_calls()), living))


def guarded_caller_never_failed() -> None:
    for name, caller in callers.items():
        caller.ended.set()
        caller.join()
        print(f"{name}: {len(failures(caller.outcomes))} of {len(caller.outcomes)} calls failed", file=sys.stderr)
    want(collections.Counter(failures(callers["guarded"].outcomes)), {})


STEPS = [starts, all_instances_called, list_goes_stale, plain_caller_fails, circuit_opens, heal_corrects_list, guarded_caller_never_failed]
sys.exit(apps.run(STEPS, started))
