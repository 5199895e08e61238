"""Runs the program of an application, and plays its operator. The contract of a program is in ../../README.md."""

import contextlib
import os
import signal
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from nodes import expect, until
from servers import ADMIN, PASSWORD, USER, primary_port
from launcher import reserve_port

HERE = Path(__file__).resolve().parent
PROGRAM_SECONDS_MAX = 240


@dataclass
class Program:
    language: str
    name: str
    # The databases that must have keys afterwards. All others must be empty.
    databases: set | None = None
    settings: dict = field(default_factory=dict)
    is_admin: bool = False

    def __call__(self, servers, is_cluster):
        server = (servers.sharded if is_cluster else servers.standalone)(**self.settings)
        requests = {"restart": server.restart, "rewrite": lambda: rewrite_events(server)}
        version = self.run(servers, server, requests, REDIS_CLUSTER="yes" if is_cluster else "")
        if self.databases and not is_cluster:
            expect(set(server.client.info("keyspace")), {f"db{number}" for number in self.databases})
        return version

    def run(self, servers, server, requests, **environment):
        """Returns the version that the program prints after its last check."""
        user, version = ADMIN if self.is_admin else USER, None
        environment |= {"REDIS_PORT": str(server.port), "REDIS_USER": user, "REDIS_PASSWORD": PASSWORD, "PYTHONPATH": ""}
        environment |= {"REDIS_URL": f"redis://{user}:{PASSWORD}@{server.address}", "WEB_PORT": str(reserve_port())}
        command = ["timeout", "--signal=KILL", str(PROGRAM_SECONDS_MAX), HERE / self.language / "run", self.name]
        with Path(servers.scratch, "program.log").open("w", buffering=1) as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log, "text": True}
            process = subprocess.Popen(command, env=os.environ | environment, start_new_session=True, **pipes)
            try:
                for line in process.stdout:
                    match line.split():
                        case ["request", name]:
                            requests[name]()
                            print("done", file=process.stdin, flush=True)
                        case ["passed", found]:
                            version = found
                        case _:
                            log.write(line)
                assert process.wait() == 0 and version, f"the program has failed, with the status {process.returncode}"
            finally:
                # The group includes the workers that the program has started.
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        return version


def rewrite_events(server):
    """Replaces the setting for events by `CONFIG REWRITE`, and restarts the server."""
    server.client.config_set("notify-keyspace-events", "Egx")
    server.client.config_rewrite()
    wanted = server.client.config_get("notify-keyspace-events")
    server.command = [word for word in server.command if not word.startswith("--cache-events")]
    server.restart()
    expect(server.client.config_get("notify-keyspace-events"), wanted)


class SentinelProgram(Program):
    def __call__(self, servers, _is_cluster):
        sentinels = servers.replicated()

        def failover():
            port = primary_port(sentinels[0])
            primary = next(server for server in servers.all if server.port == port)
            primary.client.set("barrier", 1)
            until(lambda: primary.client.wait(1, 1000))
            primary.kill()

        ports = ",".join(str(sentinel.port) for sentinel in sentinels)
        return self.run(servers, sentinels[0], {"failover": failover}, REDIS_SENTINEL_PORTS=ports)
