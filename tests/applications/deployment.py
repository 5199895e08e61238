"""A cluster with all its clients, and the steps that scenarios share."""

import itertools
import time

from clients import Application, HttpInstance, Publisher, watch
from cluster import Node, Unmet, await_sides, create_network, until
from judge import Judge

# Longer than the 30 s after which an instance without heartbeats is removed.
OBSERVE_S = 35
# On average, each view must be sampled at least this often. A call to a silent host takes 5 s.
SAMPLE_INTERVAL_MAX_S = 10


class Deployment:
    """Clients named `-a` start at the first two nodes, and those named `-b` at the last one."""

    def __init__(self, judge: Judge, size: int, failover: bool):
        self.judge = judge
        create_network()
        self.nodes = [Node(number, size) for number in range(1, size + 1)]
        for node in self.nodes:
            node.start()
        self.await_cluster()
        self.publisher = Publisher(self.nodes[0])
        self.start_http_instances(failover)
        self.start_applications()
        for node in self.nodes:
            watch(node, judge)
        self.await_exact_lists()
        self.await_config(self.publisher.version + 1)
        if failover:
            for application in self.applications:
                application.open_firewall()

    def start_http_instances(self, failover: bool) -> None:
        homes = [("http-a", self.nodes[0]), ("http-a", self.nodes[1])] * 6 + [("http-b", self.nodes[-1])] * 3
        self.http_instances = []
        for number, (service, home) in enumerate(homes, 101):
            others = [node for node in self.nodes if node is not home] if failover else []
            instance = HttpInstance(service, number, [home, *others])
            self.http_instances.append(instance)
            self.judge.live[service].add(instance.ip)

    def start_applications(self) -> None:
        self.applications = [
            Application("java-a", 11, self.nodes[0]),
            Application("go-a", 12, self.nodes[1]),
            Application("java-b", 13, self.nodes[-1]),
            Application("go-b", 14, self.nodes[-1]),
        ]
        for application in self.applications:
            self.judge.live[application.name].add(application.ip)
            self.judge.live["shared"].add(application.ip)
        for application in self.applications:
            application.start(self.nodes, self.judge)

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
