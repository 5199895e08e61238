"""The faults. Each function starts with a healthy deployment."""

import dataclasses
import os
import signal
import time
from collections.abc import Callable
from functools import partial

from clients import Repeat
from cluster import POLL_S, Unmet, await_sides, drop, heal, reject, stop, until, vanish
from deployment import OBSERVE_S, Deployment, Setup

# Nodes save their registry periodically. This is long enough for the saved one to contain every instance.
SNAPSHOT_S = 15
# A careful deploy lets a new provider run for this time before the old one deregisters, and the old one for as long afterwards.
DEPLOY_PAUSE_S = 8


def partition(deployment: Deployment, cut, sizes: list[int], seconds: int = OBSERVE_S) -> None:
    nodes = iter(deployment.nodes)
    sides = [[next(nodes) for _ in range(size)] for size in sizes]
    cut(sides)
    await_sides(sides)
    deployment.deregister_on_both_sides()
    deployment.observe(sides, seconds)
    heal(deployment.nodes)
    deployment.observe_recovery()


def restart_isolated(deployment: Deployment) -> None:
    *majority, isolated = deployment.nodes
    sides = [majority, [isolated]]
    drop(sides)
    await_sides(sides)
    stop([isolated], signal.SIGTERM)
    isolated.start()
    isolated.await_ready()
    deployment.deregister_on_both_sides()
    deployment.observe(sides)
    heal(deployment.nodes)
    deployment.observe_recovery()


def pause(deployment: Deployment) -> None:
    *others, paused = deployment.nodes
    paused.process.send_signal(signal.SIGSTOP)
    # The links cannot confirm this fault: the paused node's kernel keeps them open.
    until(f"{paused.name} is paused", lambda: os.waitid(os.P_PID, paused.process.pid, os.WSTOPPED | os.WNOHANG))
    deployment.require_traffic(others, OBSERVE_S)
    paused.process.send_signal(signal.SIGCONT)
    deployment.observe_recovery()


def lose_two(deployment: Deployment, silent: bool) -> None:
    survivor, *lost = deployment.nodes
    deployment.observe([deployment.nodes], SNAPSHOT_S)
    if silent:
        for node in lost:
            node.silence()
    stop(lost)
    deployment.observe([[survivor]])
    for node in lost:
        node.open_firewall()
        node.start()
    deployment.observe_recovery()


def fill_disks(deployment: Deployment) -> None:
    # A node releases reserved space when its disk is full, so filling it once is not enough.
    fillers = [Repeat(POLL_S, node.fill_disk) for node in deployment.nodes]
    for node in deployment.nodes:
        until(f"{node.name} reports a full disk", node.fill_disk)
    deployment.observe([deployment.nodes])
    for node, filler in zip(deployment.nodes, fillers):
        filler.stop()
        node.filler.unlink()
    deployment.observe_recovery()


def restart_all(deployment: Deployment, stop_signal: int) -> None:
    """Stops the nodes just after a publish. One of them then serves all clients without a quorum."""
    first, *others = deployment.nodes
    deployment.observe([deployment.nodes], SNAPSHOT_S)
    deployment.publisher.updates.stop()
    deployment.publisher.increment()
    deployment.await_config(deployment.publisher.version)
    stop(deployment.nodes, stop_signal)
    first.start()
    first.await_ready()
    deployment.observe([[first]])
    for node in others:
        node.start()
    deployment.publisher.resume()
    deployment.observe_recovery()


def reset_balancer(deployment: Deployment) -> None:
    balancer = deployment.balancer
    deployment.judge.allows_partial_lists = True
    expected = balancer.accepted_connections() + deployment.grpc_connections()
    balancer.close_connections()
    until("every client has connected again", lambda: balancer.accepted_connections() >= expected)
    deployment.observe_recovery()


def cut_off_providers(deployment: Deployment, seconds: int) -> None:
    """Only the applications named `-a` still reach the nodes, so they receive whatever the nodes conclude."""
    judge = deployment.judge
    judge.allows_partial_lists = True
    first, *_, last = deployment.nodes
    victims = [each for each in deployment.applications + deployment.providers if each.home is last]
    for victim in victims:
        victim.drop_packets_with(deployment.nodes)
    for instance in deployment.http_instances:
        instance.heartbeats.stop()
    deployment.observe([deployment.nodes], seconds)
    until(f"{last.name} has lost its clients", lambda: last.metric("trine_grpc_connections") == 0)
    if "clients-lost" not in first.warnings():
        judge.result.errors.append("there is no clients-lost warning")
    elif first.metric("trine_preservation_lost_instances") == 0:
        judge.result.errors.append("the alert's metric counts no lost instances")
    for victim in victims:
        victim.open_firewall()
    for instance in deployment.http_instances:
        instance.resume()
    deployment.observe_recovery()
    # Until then, fallbacks could stand in for providers that have not returned.
    until("the clients-lost warning has ended", lambda: "clients-lost" not in first.warnings())
    deployment.await_exact_lists()


def deploy_in_partition(deployment: Deployment) -> None:
    """Replaces providers on both sides. Each successor first connects to the other side."""
    first, second, isolated = deployment.nodes
    sides = [[first, second], [isolated]]
    homes = [("go-1", isolated), ("go-2", first), ("py-3", isolated)]
    old_providers = [deployment.add_shared_provider(name, number, home) for number, (name, home) in enumerate(homes, 21)]
    deployment.await_exact_lists()
    deployment.judge.begin_fault()
    drop(sides)
    deployment.require_traffic(deployment.nodes, 30)
    for number, old in enumerate(old_providers, 31):
        deployment.add_shared_provider(f"{old.name}new", number, first if old.home is isolated else isolated)
        time.sleep(DEPLOY_PAUSE_S)
        deployment.judge.expect_deregistration("shared", old.ip)
        old.deregister()
        time.sleep(DEPLOY_PAUSE_S)
        stop([old])
    deployment.observe(sides)
    isolated.await_ready()
    if isolated.metric("trine_grpc_connections") > 0:
        deployment.judge.result.errors.append(f"{isolated.name} still has gRPC clients")
    heal(deployment.nodes)
    deployment.observe_recovery()


def pull_cable(deployment: Deployment) -> None:
    """The node reaches neither peers, clients nor persistent instances. Its conclusions must not spread when it returns."""
    *others, unplugged = deployment.nodes
    deployment.judge.excused.add(unplugged.name)
    unplugged.set_cable("down")
    deployment.require_traffic(others, 45)
    await_sides([others])
    unplugged.set_cable("up")
    deployment.observe_recovery()


def kill_providers(deployment: Deployment, silent: bool, seconds: int) -> None:
    """Kills the last node with its applications. They must leave the shared service within the given time."""
    judge = deployment.judge
    node = deployment.nodes.pop()
    victims = [application for application in deployment.applications if application.home is node]
    for victim in victims:
        deployment.applications.remove(victim)
    judge.dead = {victim.ip for victim in victims}
    killed_at = time.monotonic()
    if silent:
        for host in [node, *victims]:
            host.silence()
    # The node dies first, so that it cannot report the closed connections.
    stop([node, *victims])
    deployment.observe([deployment.nodes], seconds)

    for services in [["shared"], [victim.name for victim in victims]]:
        views = [view for view in deployment.views(deployment.nodes, "http", "dns") if view[-1] in services]
        if any(judge.lists[view] & judge.dead for view in views):
            judge.result.listed_for.append(f"more than {seconds} s")
            if "shared" in services or not silent:
                judge.result.errors.append(f"killed providers are still listed in {services}")
        else:
            removed_at = max(judge.changed_at[view] for view in views)
            judge.result.listed_for.append(f"{removed_at - killed_at:.0f} s")
    if judge.result.calls_to_dead == 0:
        raise Unmet("no call to a killed provider has failed")


@dataclasses.dataclass
class Scenario:
    title: str
    fault: Callable[[Deployment], None]
    setup: Setup = Setup()
    # Long scenarios start first.
    long: bool = False


SHAPES = [("2+1", "Partition 2 + 1", [2, 1]), ("3+2", "Partition 3 + 2", [3, 2]), ("all", "All links cut", [1, 1, 1])]
CUTS = [(drop, "dropped packets"), (reject, "firewall REJECT"), (vanish, "vanished address")]
# The clients cannot follow the request to leave a minority, so every side keeps its providers and consumers.
PARTITIONS = {
    f"{cut.__name__}-{name}": Scenario(f"{shape}, {cause}", partial(partition, cut=cut, sizes=sizes), Setup(sum(sizes), failover=False))
    for name, shape, sizes in SHAPES
    for cut, cause in CUTS
}
SCENARIOS = {
    **PARTITIONS,
    "five-minutes": Scenario(
        "Partition 2 + 1 for five minutes", partial(partition, cut=drop, sizes=[2, 1], seconds=300), Setup(failover=False), long=True
    ),
    "isolated-stay": Scenario("Isolated node restarts, its clients stay", restart_isolated, Setup(failover=False), long=True),
    "isolated-move": Scenario("Isolated node restarts, its clients can move", restart_isolated, long=True),
    "pause": Scenario("One node is paused", pause),
    "lose-two": Scenario("Two of three nodes are killed", partial(lose_two, silent=False), Setup(python=True)),
    "lose-two-hosts": Scenario("Two of three nodes lose their hosts", partial(lose_two, silent=True), Setup(python=True)),
    "full-disks": Scenario("All disks are full", fill_disks),
    "restart-term": Scenario("All nodes restart after SIGTERM", partial(restart_all, stop_signal=signal.SIGTERM), long=True),
    "restart-kill": Scenario("All nodes restart after SIGKILL", partial(restart_all, stop_signal=signal.SIGKILL), long=True),
    "path-balancer": Scenario("HAProxy closes all connections", reset_balancer, Setup(python=True, balancer=True)),
    "path-providers": Scenario("Providers reach no node for 60 s", partial(cut_off_providers, seconds=60), Setup(python=True)),
    "path-overrides": Scenario(
        "Providers that an operator has enabled reach no node for 100 s",
        partial(cut_off_providers, seconds=100),
        Setup(python=True, overrides=True),
        long=True,
    ),
    "path-deploy": Scenario("Rolling deploy while one node is partitioned", deploy_in_partition, long=True),
    "path-cable": Scenario("One node's cable is pulled for 45 s", pull_cable, Setup(persistent_instances=12)),
    "control-processes": Scenario("A node and its providers are killed", partial(kill_providers, silent=False, seconds=45)),
    "control-host": Scenario("A node and its providers lose their host", partial(kill_providers, silent=True, seconds=210), long=True),
}
