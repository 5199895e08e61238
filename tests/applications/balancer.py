"""HAProxy in front of the nodes."""

import csv
import socket

from cluster import REQUEST_TIMEOUT_S, Host, Node, until

ADMIN_SETTINGS = """\
global
    stats socket unix@admin.sock level admin
"""
GRPC_SETTINGS = """\
global
    maxconn 100
listen grpc
    mode tcp
    bind :9848
    balance roundrobin
    timeout connect 3s
    timeout client 1h
    timeout server 1h
    option httpchk GET /readyz
"""


class Balancer(Host):
    def __init__(self, settings: str):
        super().__init__("haproxy", 10)
        (self.directory / "haproxy.cfg").write_text(ADMIN_SETTINGS + settings)
        self.spawn(["haproxy", "-db", "-f", "haproxy.cfg"], {})
        until("HAProxy runs", lambda: self.command("show info"))

    def command(self, text: str) -> str:
        with socket.socket(socket.AF_UNIX) as admin:
            admin.settimeout(REQUEST_TIMEOUT_S)
            admin.connect(f"{self.name}/admin.sock")
            admin.sendall(f"{text}\n".encode())
            return admin.makefile().read()

    def statistics(self, server: str) -> dict[str, str]:
        rows = csv.DictReader(self.command("show stat").splitlines())
        return next(row for row in rows if row["svname"] == server)


class GrpcBalancer(Balancer):
    """Forwards the gRPC port as plain TCP."""

    def __init__(self, nodes: list[Node]):
        servers = "".join(f"    server {node.name} {node.ip}:9848 check port 8848\n" for node in nodes)
        super().__init__(GRPC_SETTINGS + servers)
        self.nodes = nodes

    def accepted_connections(self) -> int:
        return int(self.statistics("FRONTEND")["stot"])

    def close_connections(self) -> None:
        self.command("; ".join(f"shutdown sessions server grpc/{node.name}" for node in self.nodes))
