"""Stores of Trine in one Redis Cluster with stock servers, for example `cluster.py redis-server`.

Each scenario in scenarios/ runs with each server. Needs `redis-cli`; `addresses` also needs root and `ip`. TRINE_BIN is the
server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import argparse
import contextlib
import os
import subprocess
import time

from nodes import processes
from scenarios.addresses import addresses
from scenarios.adoption import adoption
from scenarios.failovers import failovers, our_replica_migrates, stock_replica_migrates
from scenarios.life import life
from scenarios.tools import tools
from scenarios.unsupported import unsupported

SCENARIOS = {
    scenario.__name__: scenario
    for scenario in (life, tools, failovers, our_replica_migrates, stock_replica_migrates, unsupported, addresses, adoption)
}


def run(binary, scenario):
    version = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout.split()
    name = f"{os.path.basename(binary)} {next(word[2:] for word in version if word.startswith('v='))}"

    @contextlib.contextmanager
    def step(text):
        began = time.monotonic()
        yield
        print(f"{name}: {text}: {time.monotonic() - began:.1f} s", flush=True)

    with processes() as start:
        scenario(binary, step, start)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers", nargs="+", metavar="SERVER", help="binary of Redis or Valkey")
    parser.add_argument("--only", action="append", choices=SCENARIOS, help="run this scenario; can be repeated (default: all)")
    parser.add_argument("--quick", action="store_const", dest="only", const=["life", "adoption"], help="run only life and adoption")
    arguments = parser.parse_args()
    for binary in arguments.servers:
        for name in arguments.only or SCENARIOS:
            run(binary, SCENARIOS[name])


if __name__ == "__main__":
    main()
