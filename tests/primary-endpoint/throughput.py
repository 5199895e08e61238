"""Compares pipelines at the primary's own port with those through the endpoint."""

import csv
import statistics
import subprocess

from cache import ENDPOINT_PORT, STORE_PORT, USER, Cache
from cluster import SECRET, WAIT_S, Node

COLUMNS = ["Path", "`SET` per second", "`GET` per second"]
LOAD = "-t set,get -n 300000 -c 16 -P 32 -d 64 -r 10000"
ROUNDS = 3


def measure(node: Node, port: int) -> dict[str, float]:
    """Returns each command's rate. An error reply makes `redis-benchmark` fail."""
    command = f"redis-benchmark -h {node.ip} -p {port} --user {USER} -a {SECRET} --csv {LOAD}"
    output = subprocess.check_output(command.split(), text=True, timeout=WAIT_S)
    return {row["test"]: float(row["rps"]) for row in csv.DictReader(output.splitlines())}


def compare(cache: Cache) -> list[list[str]]:
    primary, _, spare = cache.roles()
    paths = {
        "Direct": (primary, STORE_PORT),
        "Endpoint of the primary's node": (primary, ENDPOINT_PORT),
        "Endpoint of another node": (spare, ENDPOINT_PORT),
    }
    # The paths take turns, so that other load on the machine affects them alike.
    rounds = [{path: measure(*address) for path, address in paths.items()} for _ in range(ROUNDS)]

    def median(path: str, command: str) -> float:
        return statistics.median(rates[path][command] for rates in rounds)

    def cell(path: str, command: str) -> str:
        rate = median(path, command)
        return f"{round(rate, -3):,.0f} ({rate / median('Direct', command):.0%})"

    return [[path, cell(path, "SET"), cell(path, "GET")] for path in paths]
