"""Trine nodes in network namespaces. Clients use 10.0.0.0/24, and the nodes reach each other through 10.0.1.0/24."""

import errno
import http.client
import json
import os
import pathlib
import signal
import subprocess
import time
import urllib.parse

WAIT_S = 240
POLL_S = 0.5
REQUEST_TIMEOUT_S = 3
DISK_MIB = 128
SECRET = "the-secret-of-a-temporary-test-cluster"


class Unmet(Exception):
    """The scenario did not go as planned."""


def until(description: str, condition) -> None:
    deadline = time.monotonic() + WAIT_S
    last_error = None
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except OSError as error:
            last_error = error
        time.sleep(POLL_S)
    raise Unmet(f"waited {WAIT_S} s until {description}") from last_error


def run(command: str) -> None:
    subprocess.run(command.split(), check=True)


def create_network() -> None:
    if os.getpid() != 1:
        raise Unmet("a scenario changes the network: start it with ./run, which isolates it")
    run("mount -t tmpfs tmpfs /run")
    run("ip link set lo up")
    for subnet, bridge in enumerate(["clients", "peers"]):
        run(f"ip link add name {bridge} address 02:00:00:00:00:0{subnet + 1} up type bridge")
        run(f"ip address add 10.0.{subnet}.254/24 dev {bridge}")


class Host:
    """A network namespace and a directory for one process."""

    def __init__(self, name: str, number: int):
        self.name = name
        self.ip = f"10.0.0.{number}"
        self.directory = pathlib.Path(name).resolve()
        self.directory.mkdir()
        run(f"ip netns add {name}")
        self.run("ip link set lo up")
        self.attach("clients", self.ip)

    def attach(self, bridge: str, ip: str) -> None:
        run(f"ip link add name {self.name}-{bridge} master {bridge} up type veth peer name {bridge} netns {self.name}")
        self.run(f"ip address add {ip}/24 dev {bridge}")
        self.run(f"ip link set dev {bridge} up")

    def run(self, command: str) -> None:
        run(f"ip netns exec {self.name} {command}")

    def spawn(self, command: list[str], variables: dict, **streams) -> None:
        environment = {"PATH": os.environ["PATH"], **variables}
        with open(self.directory / "output.log", "a") as log:
            streams = {"stdout": log, "stderr": log, **streams}
            self.process = subprocess.Popen(
                ["ip", "netns", "exec", self.name, *command], cwd=self.directory, env=environment, text=True, **streams
            )

    def silence(self) -> None:
        self.run("iptables --append OUTPUT --jump DROP")

    def drop_packets_with(self, others: list["Host"]) -> None:
        addresses = ",".join(other.ip for other in others)
        self.run(f"iptables --append INPUT --source {addresses} --jump DROP")
        self.run(f"iptables --append OUTPUT --destination {addresses} --jump DROP")

    def open_firewall(self) -> None:
        self.run("iptables --flush")


def stop(hosts: list[Host], stop_signal: int = signal.SIGKILL) -> None:
    for host in hosts:
        host.process.send_signal(stop_signal)
    for host in hosts:
        host.process.wait(WAIT_S)


class Node(Host):
    def __init__(self, number: int, cluster_size: int, options: str = "--auth off", disk_mib: int = DISK_MIB):
        super().__init__(f"n{number}", number)
        self.cluster_size = cluster_size
        self.options = options.split()
        self.disk_mib = disk_mib
        self.peer_ip = f"10.0.1.{number}"
        self.attach("peers", self.peer_ip)
        self.filler = self.directory / "disk/filler"
        self.filler.parent.mkdir()
        run(f"mount -t tmpfs -o size={disk_mib}m tmpfs {self.name}/disk")
        (self.directory / "secret").write_text(SECRET)

    def start(self) -> None:
        command = [os.environ["TRINE_BIN"], "server", "--name", self.name, "--data", "disk/data", *self.options]
        command += ["--advertise", self.peer_ip, "--listen-dns", self.ip, "--metrics-token-file", "secret"]
        command += ["--expect", str(self.cluster_size), "--cluster-secret-file", "secret"]
        for number in range(1, self.cluster_size + 1):
            command += ["--join", f"10.0.1.{number}"]
        self.spawn(command, {})

    def request(self, method: str, path: str, headers: dict | None = None, content_json: dict | None = None, **parameters) -> str:
        """Returns the body. Raises OSError unless the status is 200."""
        connection = http.client.HTTPConnection(self.ip, 8848, timeout=REQUEST_TIMEOUT_S)
        payload = json.dumps(content_json) if content_json is not None else None
        try:
            connection.request(method, f"{path}?{urllib.parse.urlencode(parameters)}", payload, headers or {})
            response = connection.getresponse()
            body = response.read().decode()
        except http.client.HTTPException as error:
            raise OSError(error) from error
        finally:
            connection.close()
        if response.status != 200:
            raise OSError(f"{self.name} returned {response.status}: {body}")
        return body

    def metric(self, name: str) -> float:
        """Returns the sum over all labels, of which there may be none."""
        lines = self.request("GET", "/metrics", {"Authorization": f"Bearer {SECRET}"}).splitlines()
        values = [float(line.split()[-1]) for line in lines if line.startswith((name + " ", name + "{"))]
        if not any(line.startswith(f"# TYPE {name} ") for line in lines):
            raise OSError(f"{self.name} does not report {name}")
        return sum(values)

    def warnings(self) -> set[str]:
        return {warning["kind"] for warning in json.loads(self.request("GET", "/v1/warnings"))["items"]}

    def set_cable(self, state: str) -> None:
        """Sets the switch's ports to this node `up` or `down`."""
        for bridge in ["clients", "peers"]:
            run(f"ip link set dev {self.name}-{bridge} {state}")

    def await_ready(self) -> None:
        until(f"{self.name} is ready", lambda: self.request("GET", "/readyz"))

    def fill_disk(self) -> bool:
        """Takes all free space, and returns whether the node reports a full disk."""
        try:
            with open(self.filler, "ab", buffering=0) as filler:
                for _ in range(self.disk_mib):
                    filler.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
        return self.metric("trine_disk_full") == 1


def await_sides(sides: list[list[Node]]) -> None:
    """Waits until each node has as many links as it has peers on its side."""
    for side in sides:
        links = len(side) - 1
        for node in side:
            until(f"{node.name} has {links} links", lambda: node.metric("trine_peer_linked") == links)


def filter_packets(sides: list[list[Node]], target: str) -> None:
    for side in sides:
        others = ",".join(node.peer_ip for other in sides if other is not side for node in other)
        for node in side:
            # Only TCP is filtered, so that the other side's ICMP errors arrive.
            node.run(f"iptables --append INPUT --protocol tcp --source {others} --jump {target}")


def drop(sides: list[list[Node]]) -> None:
    filter_packets(sides, "DROP")


def reject(sides: list[list[Node]]) -> None:
    """Makes dials fail with "connection refused", as they do after a crash."""
    filter_packets(sides, "REJECT --reject-with icmp-port-unreachable")


def vanish(sides: list[list[Node]]) -> None:
    """Leaves ARP requests for the other sides unanswered. If the last node is alone, it also loses its own address."""
    for number, side in enumerate(sides):
        run(f"ip link add name side{number} up type bridge")
        for node in side:
            run(f"ip link set dev {node.name}-peers master side{number}")
            node.run("ip neighbour flush dev peers")
    if len(sides[-1]) == 1:
        sides[-1][0].run("ip address flush dev peers")


def heal(nodes: list[Node]) -> None:
    for node in nodes:
        node.open_firewall()
        node.run(f"ip address replace {node.peer_ip}/24 dev peers")
        run(f"ip link set dev {node.name}-peers master peers")
