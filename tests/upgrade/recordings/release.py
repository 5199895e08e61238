"""The program of any release, and its nodes. The launcher needs options that early releases lack."""

import json
import re
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

PASSWORD = "password-of-the-recording"
SECRET = "the cluster secret of the recording"
# The recorded nodes remember these ports. They are below those that tests get from the system.
FIRST_PORT = 4610
PATIENCE_SECONDS = 90

T = TypeVar("T")


def wait_for(attempt: Callable[[], T]) -> T:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return attempt()
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


class Release:
    def __init__(self, binary: Path) -> None:
        self.binary = binary

    def help(self, command: str) -> str | None:
        done = subprocess.run([self.binary, *command.split(), "--help"], capture_output=True, text=True)
        return done.stdout if done.returncode == 0 else None

    def has(self, command: str) -> bool:
        return self.help(command) is not None

    def has_option(self, option: str) -> bool:
        return re.search(rf"^\s+{option}\b", self.help("server") or "", re.MULTILINE) is not None

    def is_before_format_3(self) -> bool:
        return not self.has_option("--cache-replicas")

    def is_before_protocol_7(self) -> bool:
        return not self.has_option("--voter")

    def cache_options(self, number: int) -> list[str]:
        """The richest cache that the release has for a node of a cluster, or for the single node 0."""
        has_shards = not self.is_before_format_3()
        if not self.has_option("--cache-persist") or (number > 1 and not has_shards):
            return []
        if number == 0 or not has_shards:
            return ["--cache-persist=always", "--cache-cluster=single"]
        linearizable = ["--cache-consistency=linearizable"] if self.has_option("--cache-consistency") else []
        return ["--cache-persist=always", "--cache-cluster=auto", "--cache-stores=2", *linearizable]


class Node:
    def __init__(self, release: Release, scratch: Path, name: str, number: int, options: list[str]) -> None:
        self.release, self.scratch, self.name = release, scratch, name
        port = FIRST_PORT + 10 * number
        self.api, self.redis_port = f"127.0.0.1:{port}", port + 2
        self.cache_options = release.cache_options(number)
        self.options = [*options, *self.cache_options, f"--data={name}", f"--listen-api={self.api}", "--listen-grpc="]
        self.options += [f"--listen-peer={self.peer_address(number)}", "--cluster-secret-file=secret", "--admin-password-file=password"]
        if self.cache_options:
            self.options.append(f"--listen-redis=127.0.0.1:{self.redis_port}")
        # The default is the name of the machine.
        if release.has_option("--name"):
            self.options.append(f"--name={name}")
        self.process: subprocess.Popen[bytes] | None = None
        self.token = ""

    @staticmethod
    def peer_address(number: int) -> str:
        return f"127.0.0.1:{FIRST_PORT + 10 * number + 1}"

    def spawn(self) -> None:
        command = [self.release.binary, "server", "--log-level=error", *self.options]
        self.process = subprocess.Popen(command, cwd=self.scratch, env={}, stdout=subprocess.DEVNULL)

    def stop(self, how: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(how)
            code = self.process.wait(PATIENCE_SECONDS)
            self.process = None
            assert how == signal.SIGKILL or code == 0, f"{self.name} has exited with {code}"

    def log_in(self) -> None:
        assert self.process and self.process.poll() is None, f"{self.name} has exited"
        self.request("GET", "/readyz")
        self.token = self.session("nacos")

    def session(self, user: str) -> str:
        return json.loads(self.request("POST", "/nacos/v1/auth/login", username=user, password=PASSWORD))["accessToken"]

    def request(self, method: str, path: str, headers: dict[str, str] | None = None, body: str = "", **fields: str) -> str:
        """Sends the fields in the query."""
        query = f"?{urllib.parse.urlencode(fields)}" if fields else ""
        request = urllib.request.Request(f"http://{self.api}{path}{query}", body.encode() or None, headers or {}, method=method)
        if self.token and not request.has_header("Authorization"):
            request.add_header("Authorization", f"Bearer {self.token}")
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as response:
                return response.read().decode()
        except urllib.error.HTTPError as error:
            error.add_note(f"{method} {path}: {error.read().decode()}")
            raise

    def trine(self, line: str) -> str:
        (self.scratch / "token").touch(0o600)
        (self.scratch / "token").write_text(self.token)
        environment = {"HOME": str(self.scratch), "TRINE_SERVER": f"http://{self.api}", "TRINE_TOKEN_FILE": "token"}
        done = subprocess.run([self.release.binary, *line.split()], capture_output=True, text=True, cwd=self.scratch, env=environment)
        assert done.returncode == 0, f"trine {line}: {done.stdout}{done.stderr}"
        return done.stdout


def redis(port: int, command: str) -> list[str]:
    """The lines of the reply to an inline command. Follows redirections."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as connection:
        connection.sendall(f"AUTH nacos {PASSWORD}\r\n{command}\r\nQUIT\r\n".encode())
        lines = connection.makefile("rb").read().decode().split("\r\n")[1:-2]
    if lines and lines[0].startswith("-MOVED"):
        return redis(int(lines[0].rsplit(":", 1)[1]), command)
    if not lines or lines[0].startswith("-"):
        raise OSError(f"{command}: {lines}")
    return lines
