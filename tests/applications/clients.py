"""The SDK applications, instances with HTTP heartbeats, a config publisher, and HTTP and DNS queries."""

import contextlib
import datetime
import hashlib
import json
import math
import pathlib
import re
import socket
import struct
import subprocess
import threading

from cluster import REQUEST_TIMEOUT_S, Host, Node, run, until
from judge import Judge

HERE = pathlib.Path(__file__).resolve().parent
JVM = ["java", "-Xmx96m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Duser.home=."]
JAVA_LOGGING = [
    "-Dorg.slf4j.simpleLogger.logFile=nacos-sdk.log",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
]
COMMANDS = {
    "java": [*JVM, *JAVA_LOGGING, "-cp", f"{HERE}/.build:{HERE}/../conformance/java3/target/lib/*", "Application"],
    "go": [f"{HERE}/.build/application"],
    "py": [f"{HERE}/../conformance/python/.venv/bin/python", f"{HERE}/provider.py"],
}
PORT = 9000
HEARTBEAT_S = 5
PUBLISH_S = 2
QUERY_S = 1
# A line of the naming client in the Java or Go SDK's log. Its name is a bare UUID, unlike the config client's.
NAMING_LOG = re.compile(r"^(\S+)\s.*?\s\[?[0-9a-f-]{36}\]? ?(.*)", re.MULTILINE)
RECONNECTED = re.compile(r"[Aa]bandon prev connection")
# The Go SDK does not log the request, but the health check with which it responds.
ASKED_TO_MOVE = re.compile(r"ConnectResetRequest|server check success")
DOUBLE_RECONNECT_S = 10
UNKNOWN_INSTANCE = 20404
DNS_NOERROR = 0
DNS_NXDOMAIN = 3


class Repeat(threading.Thread):
    """Repeats an action until it is stopped or the scenario ends. Requests may fail meanwhile."""

    def __init__(self, interval_s: float, action):
        super().__init__(daemon=True)
        self.interval_s = interval_s
        self.action = action
        self.stopped = threading.Event()
        self.start()

    def run(self) -> None:
        while not self.stopped.wait(self.interval_s):
            with contextlib.suppress(OSError):
                self.action()

    def stop(self) -> None:
        self.stopped.set()
        self.join()


class Application(Host):
    """A process with the SDK that its name begins with. It provides `service` and `shared`."""

    def __init__(self, name: str, number: int, home: Host, service: str | None = None, enabled: bool = True):
        super().__init__(name, number)
        self.home = home
        self.service = service or name
        self.enabled = enabled

    def start(self, servers: list[Host], judge: Judge, calls: list[str]) -> None:
        # An SDK picks a random server. Until the firewall opens, only one accepts it.
        for server in servers:
            if server is not self.home:
                self.run(f"iptables --append OUTPUT --protocol tcp --destination {server.ip} --jump REJECT --reject-with tcp-reset")
        variables = {
            "APP_NAME": self.service,
            "APP_IP": self.ip,
            "APP_SERVERS": ",".join(server.ip for server in servers),
            "APP_ENABLED": json.dumps(self.enabled),
        }
        language = self.name.split("-")[0]
        self.spawn([*COMMANDS[language], *calls], variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        threading.Thread(target=self.report_to, args=[judge], daemon=True).start()

    def report_to(self, judge: Judge) -> None:
        for line in self.process.stdout:
            match line.split():
                case ["call", service, ip, *outcome]:
                    judge.on_call(self.name, service, ip, " ".join(outcome))
                case ["list", service, *ips]:
                    judge.on_list(self.name, "push", service, set(ips))
                case ["config", *content]:
                    judge.on_config(self.name, " ".join(content))

    def deregister(self) -> None:
        print(file=self.process.stdin, flush=True)

    def own_disconnects(self) -> list[tuple[str, float]]:
        """Returns the IP and Unix time for each connection that the SDK replaced just after opening it, without being asked."""
        disconnects = []
        opened_at = -math.inf
        for timestamp, message in NAMING_LOG.findall((self.directory / "nacos-sdk.log").read_text()):
            if ASKED_TO_MOVE.search(message):
                opened_at = -math.inf
            elif RECONNECTED.match(message):
                replaced_at = datetime.datetime.fromisoformat(timestamp).timestamp()
                if replaced_at - opened_at < DOUBLE_RECONNECT_S:
                    disconnects.append((self.ip, replaced_at))
                opened_at = replaced_at
        return disconnects


def answer_calls(ip: str) -> None:
    run(f"ip address add {ip}/24 dev clients")
    listener = socket.create_server((ip, PORT))

    def answer() -> None:
        caller, _ = listener.accept()
        with caller:
            caller.sendall(b"!")

    Repeat(0, answer)


def start_persistent_instance(node: Node, service: str, ip: str) -> None:
    """Starts a provider that the nodes check over TCP."""
    answer_calls(ip)
    instance = {"serviceName": service, "ip": ip, "port": PORT, "ephemeral": "false"}
    until(f"{ip} is registered", lambda: node.request("POST", "/nacos/v1/ns/instance", **instance))


def enable(node: Node, service: str, ip: str) -> None:
    """Overrides the registration, as an operator does."""
    path = f"/v1/services/{service}/instances/{ip}:{PORT}"
    until(f"{ip} is enabled in {service}", lambda: node.request("PATCH", path, {"Content-Type": "application/json"}, {"enabled": True}))


class HttpInstance:
    """A provider that sends heartbeats to one node, and moves to the next one if a request fails."""

    def __init__(self, service: str, number: int, nodes: list[Node], enabled: bool):
        self.service = service
        self.ip = f"10.0.0.{number}"
        self.nodes = nodes
        self.enabled = enabled
        answer_calls(self.ip)
        until(f"{self.ip} is registered", self.register)
        self.resume()

    def resume(self) -> None:
        self.heartbeats = Repeat(HEARTBEAT_S, self.send_heartbeat)

    def register(self) -> str:
        return self.request("POST", enabled=json.dumps(self.enabled))

    def request(self, method: str, suffix: str = "", **parameters) -> str:
        path = f"/nacos/v1/ns/instance{suffix}"
        for _ in range(len(self.nodes)):
            try:
                return self.nodes[0].request(method, path, serviceName=self.service, ip=self.ip, port=PORT, **parameters)
            except OSError:
                self.nodes.append(self.nodes.pop(0))
        raise OSError("no node accepts the request")

    def send_heartbeat(self) -> None:
        if json.loads(self.request("PUT", "/beat"))["code"] == UNKNOWN_INSTANCE:
            self.register()

    def deregister(self) -> None:
        self.heartbeats.stop()
        until(f"{self.ip} is deregistered", lambda: self.request("DELETE"))


class Publisher:
    """Counts up in a config. Compare-and-set keeps a delayed request from restoring an older version."""

    def __init__(self, node: Node):
        self.node = node
        self.version = 1
        until("the config exists", lambda: self.request("POST", content=self.version))
        self.resume()

    def resume(self) -> None:
        self.updates = Repeat(PUBLISH_S, self.increment)

    def request(self, method: str, headers: dict | None = None, **parameters) -> str:
        return self.node.request(method, "/nacos/v1/cs/configs", headers, dataId="version", group="DEFAULT_GROUP", **parameters)

    def increment(self) -> None:
        current = self.request("GET")
        version = int(current) + 1
        if self.request("POST", {"casMd5": hashlib.md5(current.encode()).hexdigest()}, content=version) == "true":
            self.version = version


def query_http(node: Node, service: str) -> set[str]:
    hosts = json.loads(node.request("GET", "/nacos/v1/ns/instance/list", serviceName=service))["hosts"]
    return {host["ip"] for host in hosts if host["healthy"]}


def query_dns(node: Node, service: str) -> set[str]:
    header = struct.pack("!6H", 1, 0, 1, 0, 0, 0)
    name = bytes([len(service)]) + service.encode() + b"\x05nacos\x00"
    query = header + name + struct.pack("!2H", 1, 1)  # Type A, class IN.
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(REQUEST_TIMEOUT_S)
        udp.connect((node.ip, 5353))
        udp.send(query)
        response = udp.recv(512)
    _, flags, _, count = struct.unpack_from("!4H", response)
    if flags & 0xF not in (DNS_NOERROR, DNS_NXDOMAIN):
        raise OSError(f"{node.name} does not answer DNS queries yet")
    # An A record with a compressed name has 12 bytes before its address.
    return {socket.inet_ntoa(ip) for ip in struct.unpack_from("12x4s" * count, response, len(query))}


def watch(node: Node, judge: Judge) -> None:
    def poll(channel: str, query) -> None:
        for service in judge.live:
            judge.on_list(node.name, channel, service, query(node, service))

    Repeat(QUERY_S, lambda: poll("http", query_http))
    Repeat(QUERY_S, lambda: poll("dns", query_dns))
