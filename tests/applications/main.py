"""Runs each scenario in its own namespaces. Prints Markdown tables to stdout, and progress to stderr."""

import argparse
import concurrent.futures
import dataclasses
import fnmatch
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import traceback

from deployment import Deployment
from judge import Judge, Result
from scenarios import SCENARIOS

# However a scenario ends, its processes, mounts and network devices end with these namespaces.
ISOLATE = "setpriv --pdeathsig KILL unshare --net --pid --fork --kill-child --mount-proc".split()
SCENARIO_TIMEOUT_S = 900
# Starting JVMs takes most of the CPU time, so scenarios do not start together.
STAGGER_S = 8
STAGGER_LOCK = threading.Lock()
FAULT_COLUMNS = [
    "Fault",
    "Calls",
    "Failed calls",
    "Lost instances (push / HTTP / DNS)",
    "Returned instances",
    "Config rollbacks",
    "SDK failures",
    "Result",
]
CONTROL_COLUMNS = ["Fault", "Time listed, if the service has other instances", "Time listed, if it has none"]


def run_inside(name: str) -> None:
    scenario = SCENARIOS[name]
    judge = Judge()

    def record(error: BaseException) -> None:
        traceback.print_exception(error)
        judge.result.errors.append(repr(error))

    threading.excepthook = lambda failure: record(failure.exc_value)
    try:
        deployment = Deployment(judge, scenario.setup)
        judge.begin_fault()
        try:
            scenario.fault(deployment)
        finally:
            judge.attribute_failures([each for application in deployment.applications for each in application.own_disconnects()])
    except Exception as error:
        record(error)
    pathlib.Path("result.json").write_text(json.dumps(dataclasses.asdict(judge.result)))
    # The clients' threads are still running, and may hold the lock of stdout.
    os._exit(0)


def run_isolated(name: str) -> Result:
    with STAGGER_LOCK:
        time.sleep(STAGGER_S)
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"applications-{name}-"))
    command = [*ISOLATE, sys.executable, os.path.abspath(__file__), "--inside", name]
    try:
        with open(directory / "scenario.log", "w") as log:
            subprocess.run(command, cwd=directory, stdout=log, stderr=log, timeout=SCENARIO_TIMEOUT_S, check=True)
        result = Result(**json.loads((directory / "result.json").read_text()))
    except subprocess.SubprocessError as error:
        result = Result(errors=[str(error)])
    if result.passed():
        shutil.rmtree(directory)
        print(f"{name}: passed", file=sys.stderr)
    else:
        print(f"{name}: FAILED, logs are in {directory}\n  {result}", file=sys.stderr)
    return result


def run_all(names: list[str], jobs: int) -> dict[str, Result]:
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    futures = {}
    try:
        for name in sorted(names, key=lambda name: not SCENARIOS[name].long):
            futures[name] = pool.submit(run_isolated, name)
        return {name: futures[name].result() for name in names}
    except KeyboardInterrupt:
        # The scenarios end with this process. A regular exit would wait for them.
        os._exit(130)


def print_table(columns: list[str], rows: list[list]) -> None:
    for row in [columns, ["---"] * len(columns), *rows]:
        print("|", " | ".join(map(str, row)), "|")


def print_results(results: dict[str, Result]) -> None:
    faults = []
    controls = []
    for name, result in results.items():
        title = SCENARIOS[name].title
        losses = " / ".join(str(result.failures[channel]) for channel in ["push", "http", "dns"])
        verdict = "passed" if result.passed() else "**failed**"
        counts = [result.calls, result.failures["call"], losses, result.returns, result.rollbacks, result.sdk_failures]
        faults.append([title, *counts, verdict])
        if result.listed_for:
            controls.append([title, *result.listed_for])
    print_table(FAULT_COLUMNS, faults)
    if controls:
        print()
        print_table(CONTROL_COLUMNS, controls)


def main() -> int:
    parser = argparse.ArgumentParser(prog="run", description=__doc__, epilog=f"Scenarios: {', '.join(SCENARIOS)}")
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="SCENARIO", help="a name, or a pattern such as 'drop-*'")
    parser.add_argument("--jobs", type=int, default=6, help="how many scenarios run at a time (default: 6)")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.inside:
        run_inside(arguments.inside)
    for pattern in arguments.patterns:
        if not fnmatch.filter(SCENARIOS, pattern):
            parser.error(f"no scenario matches '{pattern}'; --help lists them")
    names = [name for name in SCENARIOS if any(fnmatch.fnmatch(name, pattern) for pattern in arguments.patterns)]
    results = run_all(names, arguments.jobs)
    print_results(results)
    return 0 if all(result.passed() for result in results.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
