"""Announced addresses. Stores of Trine run in a network namespace, and one of them behind a proxy with other ports."""

import contextlib
import os
import socket
import subprocess
import threading

from nodes import Ledger, check, cluster_client, expect, refusal, replicate, tool, until
from launcher import reserve_port

NAMESPACE = f"cache{os.getpid()}"
NETWORK = f"10.207.{os.getpid() % 256}"
OUTSIDE, INSIDE, PROXY = (f"{NETWORK}.{number}" for number in (1, 2, 3))


@contextlib.contextmanager
def namespace():
    def ip(line):
        subprocess.run(["ip", *line.split()], check=True)

    ip(f"netns add {NAMESPACE}")
    try:
        ip(f"link add {NAMESPACE} type veth peer name eth0 netns {NAMESPACE}")
        for address in (OUTSIDE, PROXY):
            ip(f"addr add {address}/24 dev {NAMESPACE}")
        ip(f"link set {NAMESPACE} up")
        for line in (f"addr add {INSIDE}/24 dev eth0", "link set eth0 up", "link set lo up"):
            ip(f"-netns {NAMESPACE} {line}")
        yield
    finally:
        subprocess.run(["ip", "link", "del", NAMESPACE], check=False)
        ip(f"netns del {NAMESPACE}")


def forward(port, target_port):
    """Passes connections from a port of the proxy into the namespace, until this program ends."""
    listener = socket.create_server((PROXY, port))

    def copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def accept():
        while True:
            client, _ = listener.accept()
            with contextlib.suppress(OSError):
                server = socket.create_connection((INSIDE, target_port))
                for pair in ((client, server), (server, client)):
                    threading.Thread(target=copy, args=pair, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


def start_inside(start, settings, options=()):
    def prepare(node):
        with open(f"{node.directory}/trine.toml", "w") as file:
            file.write(f'[cache]\nbus_allow = ["{NETWORK}.0/24"]\n{settings}')
        # The store cannot learn its address from the listener.
        node.command[node.command.index(node.address)] = f"0.0.0.0:{node.port}"
        node.start()

    prefix = ["ip", "netns", "exec", NAMESPACE]
    return start(None, prepare=prepare, host=INSIDE, prefix=prefix, options=["--file", "trine.toml", *options])[0]


def listed_address(observer, node):
    lines = observer.call("CLUSTER NODES").decode().splitlines()
    return next((line.split()[1] for line in lines if line.startswith(node.id())), "")


def addresses(binary, step, start):
    with namespace():
        port, bus_port = reserve_port(), reserve_port()
        announced = f'announce_ip = "{PROXY}"\nannounce_port = {port}\nannounce_bus_port = {bus_port}\nannounce_hostname = "proxy.test"\n'
        hidden = start_inside(start, announced)
        forward(port, hidden.port)
        forward(bus_port, hidden.port + 10_000)
        plain = start_inside(start, 'endpoint = "hostname"\nannounce_hostname = "plain.test"\n', ["--advertise", INSIDE])
        stock, replica = start(binary, binary, host=OUTSIDE, options=["--protected-mode", "no", "--cluster-announce-hostname", "stock.test"])
        with step("stock stores learn announced addresses, host names and ports"):
            hidden.host, hidden.port = PROXY, port
            tool("create", hidden.address, plain.address, stock.address, "--cluster-replicas", 0)
            check(hidden, plain, stock)
            for observer in (stock, plain, hidden):
                until(lambda observer=observer: listed_address(observer, hidden).startswith(f"{PROXY}:{port}@{bus_port},proxy.test"))
                until(lambda observer=observer: listed_address(observer, plain).startswith(f"{plain.address}@{plain.port + 10_000},plain.test"))
        with step("redirects name the announced address, or the host name"):
            key = hidden.own_key("redirected")
            expect(refusal(stock.client, "GET", key).node_addr, (PROXY, port))
            expect(refusal(plain.client, "GET", key).node_addr, ("proxy.test", port))
            expect(refusal(plain.client, "GET", stock.own_key("redirected")).node_addr, ("stock.test", stock.port))
        with step("clients and a stock replica reach ours through the proxy"):
            Ledger(cluster_client(stock)).check(cluster_client(hidden))
            replicate(replica, hidden, through=stock)
            expect(replica.call("ROLE")[1:3], [PROXY.encode(), port])
