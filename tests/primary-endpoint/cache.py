"""Three nodes with a replicated cache, behind HAProxy with the shipped settings."""

import json
import pathlib

from balancer import Balancer
from cluster import SECRET, Node, create_network, run, until

SETTINGS = pathlib.Path(__file__).resolve().parents[2] / "deploy/haproxy.cfg"
USER = "nacos"
STORE_PORT = 6379
ENDPOINT_PORT = 6380
NODE_COUNT = 3
DISK_MIB = 4096
# In the delay, HAProxy has time to act on a failed health check. That must not cut off any replies.
OPTIONS = "--file trine.toml --admin-password-file secret --cache-cluster single --cache-replicas 1 --shutdown-delay 3s"


def url_of(ip: str, port: int) -> str:
    return f"redis://{USER}:{SECRET}@{ip}:{port}"


class Cache:
    def __init__(self, store_ports: bool, options: str = ""):
        options += f" {OPTIONS}"
        settings = SETTINGS.read_text()
        if store_ports:
            settings = settings.replace(f":{ENDPOINT_PORT}", f":{STORE_PORT}").replace("/primaryz", "/readyz")
        else:
            options += f" --listen-redis-primary 0.0.0.0:{ENDPOINT_PORT}"
        create_network()
        self.nodes = [Node(number, NODE_COUNT, options, DISK_MIB) for number in range(1, NODE_COUNT + 1)]
        pathlib.Path("hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{node.ip} {node.name}\n" for node in self.nodes))
        run("mount --bind hosts /etc/hosts")
        for node in self.nodes:
            (node.directory / "trine.toml").touch()
            node.start()
        self.balancer = Balancer(settings)
        self.url = url_of(self.balancer.ip, 6379)
        self.nodes[0].await_ready()
        credentials = {"username": USER, "password": SECRET}
        login = self.nodes[0].request("POST", "/v1/login", {"Content-Type": "application/json"}, credentials)
        self.token = json.loads(login)["token"]
        self.await_healthy()

    def shards(self, observer: Node) -> list[dict]:
        return json.loads(observer.request("GET", "/v1/cache/shards", {"Authorization": f"Bearer {self.token}"}))["shards"]

    def node_of(self, copy: dict) -> Node:
        return next(node for node in self.nodes if copy["store"].startswith(f"{node.name}/"))

    def roles(self) -> tuple[Node, Node, Node]:
        """Returns the nodes of the primary, the replica and the spare."""
        (shard,) = self.shards(self.nodes[0])
        primary = self.node_of(shard["primary"])
        replica = self.node_of(shard["replicas"][0])
        (spare,) = set(self.nodes) - {primary, replica}
        return primary, replica, spare

    def sees_replica(self, observer: Node) -> bool:
        replicas = [replica for shard in self.shards(observer) if shard["state"] == "ok" for replica in shard["replicas"]]
        return any(replica["up"] and replica["in_sync"] for replica in replicas)

    def await_healthy(self) -> None:
        for node in self.nodes:
            node.await_ready()
            until(f"{node.name} sees an in-sync replica", lambda: self.sees_replica(node))
            self.await_status(node, "UP")

    def await_status(self, node: Node, status: str) -> None:
        until(f"HAProxy shows {node.name} as {status}", lambda: self.balancer.statistics(node.name)["status"] == status)

    def send_new_connections_to(self, nodes: list[Node]) -> None:
        for node in nodes:
            self.balancer.command(f"set weight redis/{node.name} 1")
        for node in set(self.nodes) - set(nodes):
            self.balancer.command(f"set weight redis/{node.name} 0")
