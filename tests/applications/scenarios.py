"""The faults. Each function starts with a healthy deployment."""

import dataclasses
import os
import signal
import time
from collections.abc import Callable
from functools import partial

from clients import Repeat
from cluster import POLL_S, Unmet, await_sides, drop, heal, reject, stop, until, vanish
from deployment import OBSERVE_S, Deployment

# Nodes save their registry periodically. This is long enough for the saved one to contain every instance.
SNAPSHOT_S = 15


def partition(deployment: Deployment, cut, sizes: list[int], seconds: int = OBSERVE_S) -> None:
    nodes = iter(deployment.nodes)
    sides = [[next(nodes) for _ in range(size)] for size in sizes]
    cut(sides)
    await_sides(sides)
    deployment.deregister_on_both_sides()
    deployment.observe(sides, seconds)
    for application in deployment.applications:
        if application.home.metric("trine_grpc_connections") == 0:
            raise Unmet(f"{application.name} has left its side of the partition")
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


def lose_two(deployment: Deployment) -> None:
    survivor, *lost = deployment.nodes
    stop(lost)
    deployment.observe([[survivor]])
    for node in lost:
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
    size: int = 3
    # Whether clients can move to another node.
    failover: bool = True
    # Long scenarios start first.
    long: bool = False


SHAPES = [("2+1", "Partition 2 + 1", [2, 1]), ("3+2", "Partition 3 + 2", [3, 2]), ("all", "All links cut", [1, 1, 1])]
CUTS = [(drop, "dropped packets"), (reject, "firewall REJECT"), (vanish, "vanished address")]
PARTITIONS = {
    f"{cut.__name__}-{name}": Scenario(f"{shape}, {cause}", partial(partition, cut=cut, sizes=sizes), size=sum(sizes))
    for name, shape, sizes in SHAPES
    for cut, cause in CUTS
}
SCENARIOS = {
    **PARTITIONS,
    "five-minutes": Scenario("Partition 2 + 1 for five minutes", partial(partition, cut=drop, sizes=[2, 1], seconds=300), long=True),
    "isolated-stay": Scenario("Isolated node restarts, its clients stay", restart_isolated, failover=False, long=True),
    "isolated-move": Scenario("Isolated node restarts, its clients can move", restart_isolated, long=True),
    "pause": Scenario("One node is paused", pause),
    "lose-two": Scenario("Two of three nodes are killed", lose_two),
    "full-disks": Scenario("All disks are full", fill_disks),
    "restart-term": Scenario("All nodes restart after SIGTERM", partial(restart_all, stop_signal=signal.SIGTERM), long=True),
    "restart-kill": Scenario("All nodes restart after SIGKILL", partial(restart_all, stop_signal=signal.SIGKILL), long=True),
    "control-processes": Scenario("A node and its providers are killed", partial(kill_providers, silent=False, seconds=45)),
    "control-host": Scenario("A node and its providers lose their host", partial(kill_providers, silent=True, seconds=210), long=True),
}
