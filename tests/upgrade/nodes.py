"""Nodes that change between two releases."""

import json
import os
import signal
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

from launcher import PASSWORD, START_SECONDS_MAX, Process, trine_binary

OLD = os.path.realpath(os.environ["TRINE_PREVIOUS"])
NEW = trine_binary()
USER = "nacos"
REQUEST_SECONDS_MAX = 60
COMMAND_SECONDS_MAX = 180


def host_of(number):
    """A loopback address that no other process uses, so that the node can have the default ports."""
    return f"127.{200 + number}.{os.getpid() >> 8 & 255}.{os.getpid() & 255}"


class Node(Process):
    """A node with logins and a cache, and the command line on its machine."""

    def __init__(self, scratch, number, program, options):
        self.name, self.host = f"n{number}", host_of(number)
        own = f"--name {self.name} --data data --listen-api {self.host}:8848 --listen-redis {self.host}:6379"
        super().__init__(Path(scratch, self.name), [program, "server", *own.split(), *options])
        self.command += ["--admin-password-file=password", "--output=json", "--cluster-label=production"]
        self.token = None

    @property
    def program(self):
        return self.command[0]

    def install(self, program):
        self.command[0] = program

    def start(self):
        self.spawn()
        self.await_ready()

    def stop(self):
        self.kill(signal.SIGTERM)
        assert self.process.returncode == 0, self.log()

    def restart_with(self, program):
        self.stop()
        self.install(program)
        self.start()

    def fail_to_roll_back(self) -> None:
        """The old release must refuse the data, and the new one must start on it again."""
        self.stop()
        self.install(OLD)
        self.spawn()
        assert self.process.wait(START_SECONDS_MAX) == 1, self.log()
        assert "start the build that wrote" in self.log(), self.log()
        self.install(NEW)
        self.start()

    def log_in(self):
        """Stores a login for `trine`, and another for `request`."""
        self.trine("login --password-file password")
        self.token = self.session(USER)

    def session(self, user):
        return json.loads(self.request("POST", "/nacos/v1/auth/login", username=user, password=PASSWORD))["accessToken"]

    def trine(self, line, error=None):
        """Runs the installed program, which must succeed, or else print `error`. Returns its output."""
        environment = {"HOME": self.directory, "TRINE_SERVER": self.host}
        options = {"cwd": self.directory, "env": environment, "timeout": COMMAND_SECONDS_MAX}
        done = subprocess.run([self.program, *line.split()], capture_output=True, text=True, **options)
        assert error in done.stderr if error else done.returncode == 0, f"{self.name}: trine {line}: {done.stdout}{done.stderr}"
        return done.stderr if error else done.stdout

    def is_pending(self):
        """Whether the node warns that the upgrade is not finalized."""
        return any(warning["kind"] == "upgrade-pending" for warning in json.loads(self.trine("status -o json"))["warnings"])

    def request(self, method, path, token=None, **fields):
        """Calls the Nacos API, and returns the body of its successful reply."""
        url, form = f"http://{self.host}:8848{path}", urllib.parse.urlencode(fields)
        request = urllib.request.Request(f"{url}?{form}") if method == "GET" else urllib.request.Request(url, form.encode())
        if token := token or self.token:
            request.add_header("Authorization", f"Bearer {token}")
        with urllib.request.urlopen(request, timeout=REQUEST_SECONDS_MAX) as response:
            return response.read().decode()
