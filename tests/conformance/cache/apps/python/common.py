"""The contract with the runner, and expectations."""

import os
import subprocess
import sys
import time
from importlib.metadata import version

URL = os.environ["REDIS_URL"]
IS_CLUSTER = bool(os.environ.get("REDIS_CLUSTER"))
PATIENCE_S = 90


def expect(found, wanted):
    assert found == wanted, f"found {found!r}, wanted {wanted!r}"


def until(check):
    end = time.monotonic() + PATIENCE_S
    while not (value := check()):
        assert time.monotonic() < end, "it did not happen in time"
        time.sleep(0.1)
    return value


def start_worker(command):
    """The runner ends the worker together with this program."""
    subprocess.Popen(command.split(), stdin=subprocess.DEVNULL, stdout=sys.stderr)


def request(action):
    print("request", action, flush=True)
    expect(input(), "done")


def passed(package):
    print("passed", version(package), flush=True)
