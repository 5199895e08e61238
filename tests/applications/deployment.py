"""A cluster with all its clients, and the steps that scenarios share."""

import dataclasses
import itertools
import time

from balancer import GrpcBalancer
from clients import Application, HttpInstance, Publisher, enable, query_http, start_persistent_instance, watch
from cluster import Node, Unmet, await_sides, create_network, until
from judge import Judge

# Longer than the 30 s after which an instance without heartbeats is removed.
OBSERVE_S = 35
# On average, each view must be sampled at least this often. A call to a silent host takes 5 s.
SAMPLE_INTERVAL_MAX_S = 10


@dataclasses.dataclass(frozen=True)
class Setup:
    size: int = 3
    # Whether clients can move to another node.
    failover: bool = True
    # Whether the SDKs know only the address of a load balancer.
    balancer: bool = False
    # Whether there is a Python provider.
    python: bool = False
    # Whether the Python and HTTP providers register as disabled, and an operator enables them.
    overrides: bool = False
    persistent_instances: int = 0


class Deployment:
    """Clients named `-a` start at the first two nodes, and those named `-b` at the last one."""

    def __init__(self, judge: Judge, setup: Setup):
        self.judge = judge
        create_network()
        self.nodes = [Node(number, setup.size) for number in range(1, setup.size + 1)]
        for node in self.nodes:
            node.start()
        self.await_cluster()
        self.balancer = GrpcBalancer(self.nodes) if setup.balancer else None
        self.publisher = Publisher(self.nodes[0])
        self.start_http_instances(setup)
        self.start_persistent_instances(setup)
        self.start_applications(setup)
        self.enable_disabled_instances()
        for node in self.nodes:
            watch(node, judge)
        self.await_exact_lists()
        self.await_config(self.publisher.version + 1)
        if setup.failover:
            for application in self.applications + self.providers:
                application.open_firewall()

    def start_http_instances(self, setup: Setup) -> None:
        homes = [("http-a", self.nodes[0]), ("http-a", self.nodes[1])] * 6 + [("http-b", self.nodes[-1])] * 3
        self.http_instances = []
        for number, (service, home) in enumerate(homes, 101):
            others = [node for node in self.nodes if node is not home] if setup.failover else []
            instance = HttpInstance(service, number, [home, *others], enabled=not setup.overrides)
            self.http_instances.append(instance)
            self.judge.expect_registration(service, instance.ip)

    def start_persistent_instances(self, setup: Setup) -> None:
        for number in range(setup.persistent_instances):
            ip = f"10.0.0.{201 + number}"
            start_persistent_instance(self.nodes[0], "persistent", ip)
            self.judge.expect_registration("persistent", ip)

    def start_applications(self, setup: Setup) -> None:
        """`applications` provide and call services. `providers` make no calls."""
        servers = [self.balancer] if self.balancer else self.nodes
        first, second, *_, last = [self.balancer or node for node in self.nodes]
        self.applications = [
            Application("java-a", 11, first),
            Application("go-a", 12, second),
            Application("java-b", 13, last),
            Application("go-b", 14, last),
        ]
        self.providers = [Application("py-b", 15, last, enabled=not setup.overrides)] if setup.python else []
        for application in self.applications + self.providers:
            self.judge.expect_registration(application.service, application.ip)
            self.judge.expect_registration("shared", application.ip)
        for application in self.applications:
            application.start(servers, self.judge, calls=list(self.judge.live))
        for provider in self.providers:
            provider.start(servers, self.judge, calls=[])

    def enable_disabled_instances(self) -> None:
        disabled = {provider.ip for provider in self.providers + self.http_instances if not provider.enabled}
        for service, ips in self.judge.live.items():
            for ip in ips & disabled:
                enable(self.nodes[0], service, ip)

    def add_shared_provider(self, name: str, number: int, home: Node) -> Application:
        """Returns once the provider has registered at this node. It can then move to any other."""
        provider = Application(name, number, home, service="shared")
        self.judge.expect_registration("shared", provider.ip)
        provider.start(self.nodes, self.judge, calls=[])
        until(f"{name} is registered", lambda: provider.ip in query_http(home, "shared"))
        provider.open_firewall()
        return provider

    def grpc_connections(self) -> float:
        return sum(node.metric("trine_grpc_connections") for node in self.nodes)

    def views(self, hosts: list, *channels: str) -> list[tuple]:
        return list(itertools.product([host.name for host in hosts], channels, self.judge.live))

    def await_cluster(self) -> None:
        await_sides([self.nodes])
        for node in self.nodes:
            node.await_ready()

    def await_exact_lists(self) -> None:
        for view in self.views(self.applications, "push") + self.views(self.nodes, "http", "dns"):
            _, _, service = view
            until(f"{view} lists exactly the live instances", lambda: self.judge.lists.get(view) == self.judge.live[service])

    def await_config(self, version: int) -> None:
        for application in self.applications:
            until(f"{application.name} has config {version}", lambda: self.judge.versions[application.name] >= version)

    def observe(self, sides: list[list[Node]], seconds: int = OBSERVE_S) -> None:
        """Lets the clients work while the running nodes form these sides."""
        await_sides(sides)
        self.require_traffic(sum(sides, []), seconds)
        await_sides(sides)

    def require_traffic(self, nodes: list[Node], seconds: int) -> None:
        """Requires calls from each application, and answers from each of these nodes, over this time."""
        views = self.views(self.applications, "call") + self.views(nodes, "http", "dns")
        before = {view: self.judge.samples[view] for view in views}
        time.sleep(seconds)
        for view in views:
            samples = self.judge.samples[view] - before[view]
            if samples < seconds // SAMPLE_INTERVAL_MAX_S:
                raise Unmet(f"{view} has only {samples} samples in {seconds} s")

    def deregister_on_both_sides(self) -> None:
        """The providers keep answering calls, because the other side cannot know that they have left."""
        for application in self.applications[1:3]:
            self.judge.expect_deregistration("shared", application.ip)
            application.deregister()
        for instance in [self.http_instances[0], self.http_instances[-1]]:
            self.judge.expect_deregistration(instance.service, instance.ip)
            instance.deregister()

    def observe_recovery(self) -> None:
        self.judge.end_fault()
        self.await_cluster()
        self.observe([self.nodes])
        self.await_exact_lists()
        self.await_config(self.publisher.version + 1)
