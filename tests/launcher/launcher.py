"""Starts Trine for tests that are scripts. See README.md."""

import contextlib
import http.client
import json
import os
import random
import secrets
import shutil
import signal
import socket
import subprocess
import time
from pathlib import Path

PASSWORD = f"test-{secrets.token_hex(12)}"
CLUSTER_SECRET = secrets.token_hex(32)
START_SECONDS_MAX = 120
STOP_SECONDS_MAX = 60
PROBE_SECONDS_MAX = 5
POLL_SECONDS = 0.05
BUS_PORT_OFFSET = 10_000
# Leaves room for the cluster bus below the ports that Linux gives to outgoing connections.
PORTS = range(10_000, 20_000)
ANY_PORT = "127.0.0.1:0"
# For each command of `trine`, the options that apply unless a test gives them.
DEFAULTS = {
    "server": {"--listen-api": ANY_PORT, "--listen-grpc": "", "--listen-peer": "", "--admin-password-file": "password"},
    "dev": {"--listen-api": ANY_PORT, "--listen-peer": ANY_PORT, "--listen-redis": ANY_PORT},
    "lab": {"--listen": ANY_PORT},
}
# Linux then kills a server when the thread that started it ends, even by SIGKILL.
END_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"] if shutil.which("setpriv") else []
if os.name == "nt":
    # Windows can send a console event only to a whole process group.
    KILL, INTERRUPT, CREATION_FLAGS = signal.SIGTERM, signal.CTRL_BREAK_EVENT, subprocess.CREATE_NEW_PROCESS_GROUP
else:
    KILL, INTERRUPT, CREATION_FLAGS = signal.SIGKILL, signal.SIGINT, 0

_reservations = []


def trine_binary():
    """TRINE_BIN, or the newer of the release and debug builds."""
    if path := os.environ.get("TRINE_BIN"):
        return os.path.realpath(path)
    target = Path(os.environ.get("CARGO_TARGET_DIR", Path(__file__).resolve().parents[2] / "target"))
    builds = [path for path in (target / "release/trine", target / "debug/trine") if path.exists()]
    if not builds:
        raise SystemExit(f"{target} has no server: run `cargo build -p trine`, or set TRINE_BIN")
    return os.path.realpath(max(builds, key=os.path.getmtime))


def reserve_ports(offsets):
    """Reserves `port + offset` for each offset until this process ends, and returns `port`. See `testkit::reserve_ports`."""
    # In random order, because clients of a test that has just ended may still dial its ports.
    for port in random.sample(PORTS, len(PORTS)):
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            for offset in offsets:
                reservation = sockets.enter_context(socket.socket())
                # Binding without SO_REUSEADDR fails on another reservation, and setting it then admits the server.
                reservation.bind(("0.0.0.0", port + offset))
                reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            _reservations.append(sockets.pop_all())
            return port
    raise OSError(f"no port in {PORTS} is free at the offsets {offsets}")


def reserve_port(count=1):
    """Reserves `count` successive ports and their cluster bus ports, and returns the first."""
    return reserve_ports([*range(count), *range(BUS_PORT_OFFSET, BUS_PORT_OFFSET + count)])


def with_defaults(arguments, defaults):
    """Appends the options that the arguments lack."""
    given = {word.split("=")[0] for word in arguments}
    return [*arguments, *(f"{option}={value}" for option, value in defaults.items() if option not in given)]


def trine_command(*arguments):
    """The command of a `Process` that runs `trine server`, `trine dev` or `trine lab serve`."""
    return [trine_binary(), *with_defaults(arguments, DEFAULTS[arguments[0]]), "--output=json"]


def cluster_options(own, peers, founders=3):
    """Options for the node with the peer address `own`, in a cluster with `peers`."""
    return [f"--listen-peer={own}", f"--join={','.join(peers)}", f"--expect={founders}", "--cluster-secret-file=secret"]


class Process:
    """A server, which can be killed and started again. Its working directory gets its output, `password` and `secret`."""

    def __init__(self, directory, command):
        self.directory, self.command, self.process = directory, command, None
        self._output, self._log = Path(directory, "output"), Path(directory, "log")
        os.makedirs(directory, exist_ok=True)
        for name, content in (("password", PASSWORD), ("secret", CLUSTER_SECRET)):
            Path(directory, name).touch(0o600)
            Path(directory, name).write_text(content)

    def spawn(self):
        """Starts the server without waiting, because the nodes of a new cluster become ready together."""
        # The developer's own settings, and the variables of the suites, are not meant for this server.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("TRINE_")}
        with self._output.open("w") as output, self._log.open("a") as log:
            options = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": log, "creationflags": CREATION_FLAGS}
            self.process = subprocess.Popen([*END_WITH_PARENT, *self.command], cwd=self.directory, env=environment, **options)

    def await_ready(self):
        """Waits until all nodes in a process of Trine pass `/readyz`. Returns the start message, which has their addresses."""
        message = self.wait_for("its start message", self._start_message)
        self.wait_for("/readyz", lambda: all(_is_ready(node["api"]) for node in message.get("nodes", [])))
        return message

    def wait_for(self, what, probe, errors=OSError):
        """Repeats a probe until it returns a value. Fails with the end of the log, and at once if the server has ended."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while (code := self.process.poll()) is None and time.monotonic() < deadline:
            with contextlib.suppress(errors):
                if value := probe():
                    return value
            time.sleep(POLL_SECONDS)
        why = f"{START_SECONDS_MAX} s have passed" if code is None else f"it has ended with {code}"
        self.kill()
        raise RuntimeError("\n".join([f"{self.command}: waited for {what}, but {why}", *self.log().splitlines()[-20:]]))

    def kill(self, how=KILL, seconds=STOP_SECONDS_MAX):
        """Sends a signal if the server runs, and waits for its end. If that takes too long, kills it and fails."""
        if self.process:
            self.process.send_signal(how)
            try:
                self.process.wait(seconds)
            finally:
                self.process.kill()
                self.process.wait()

    def log(self):
        """Standard output since the last start, and all of standard error."""
        return "".join(path.read_text(errors="replace") for path in (self._output, self._log))

    def _start_message(self):
        # Audit records can precede it, and the last line can be incomplete.
        lines = map(json.loads, self._output.read_bytes().split(b"\n")[:-1])
        return next((line for line in lines if "nodes" in line or "lab" in line), None)


def _is_ready(api):
    with contextlib.closing(http.client.HTTPConnection(api, timeout=PROBE_SECONDS_MAX)) as connection:
        connection.request("GET", "/readyz")
        return connection.getresponse().status == 200
