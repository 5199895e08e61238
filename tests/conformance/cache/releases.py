"""A Redis Cluster of two releases of Trine fails over and rolls back: `releases.py PREVIOUS_BINARY`.

TRINE_BIN is the binary of this build. Needs what `cluster.py` needs.
"""

import argparse
import os
import signal

from bus_proxy import BusProxy
from launcher import trine_binary
from nodes import Ledger, Node, cluster_client, create, expect, processes, promoted, replicate, take_over, until
from scenarios.failovers import settle


def switch(node: Node, binary: str) -> None:
    """Restarts a node with another release, which must accept its nodes file."""
    identity = node.id()
    node.kill(signal.SIGTERM)
    node.command[0] = binary
    node.start()
    expect(until(node.id), identity)


def await_writes(nodes: list[Node]) -> None:
    for node in nodes:
        if node.role() == "master":
            until(lambda: node.call("SET", node.own_key("written"), 1))


def settle_shard(nodes: list[Node], pair: list[Node]) -> list[Node]:
    """Returns the primary and the replica of a shard, once all stores agree on them."""
    until(lambda: sorted(node.role() for node in pair) == ["master", "slave"])
    primary, replica = sorted(pair, key=Node.role)
    settle(nodes, replica, primary)
    return [primary, replica]


def fail_over(nodes: list[Node], pair: list[Node]) -> None:
    """Each store of a shard wins once by command, and once after a crash."""
    for is_planned in (True, True, False, False):
        primary, replica = settle_shard(nodes, pair)
        if is_planned:
            take_over(replica, primary)
        else:
            promoted(replica, primary)
            primary.start()
        expect(settle_shard(nodes, pair), [replica, primary])
        await_writes(nodes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("previous", type=os.path.realpath, help="binary of the previous release")
    previous, current = parser.parse_args().previous, trine_binary()
    proxies = {}

    def prepare(node: Node) -> None:
        node.command[0] = previous
        proxies[node] = BusProxy(node)
        node.start()

    with processes() as start:
        nodes = start(*[None] * 6, prepare=prepare)
        shards = [nodes[0:2], nodes[2:4], nodes[4:6]]
        create(*(primary for primary, _ in shards))
        ledger = Ledger(cluster_client(nodes[0]))
        for primary, replica in shards:
            replicate(replica, primary)

        def finish(step: str) -> None:
            for pair in shards:
                settle_shard(nodes, pair)
            await_writes(nodes)
            ledger.check(cluster_client(nodes[0]))
            print(step, flush=True)

        finish("the previous release has formed the cluster")
        # The nodes files of this upgrade are written in the middle of an election.
        primary, candidate = settle_shard(nodes, shards[0])
        proxies[candidate].withholds_votes = True
        candidate.call("CLUSTER FAILOVER")
        until(lambda: proxies[candidate].withheld_votes >= len(shards))
        candidate.kill()
        proxies[candidate].withholds_votes = False
        switch(primary, current)
        candidate.start()
        fail_over(nodes, shards[0])
        finish("both releases win with voters of the previous release")
        for upgraded, step in ((shards[1], "voters of both releases"), (shards[2], "voters of this build")):
            for node in upgraded:
                switch(node, current)
                settle_shard(nodes, upgraded)
            fail_over(nodes, shards[0])
            finish(f"both releases win with {step}")
        for pair in shards:
            for node in pair:
                switch(node, previous)
                settle_shard(nodes, pair)
        fail_over(nodes, shards[0])
        finish("the cluster has rolled back")


if __name__ == "__main__":
    main()
