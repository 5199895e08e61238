"""Upgrades three nodes by the manual while applications use them, rolls back, upgrades again, and finalizes: `rolling.py [LAYOUT…]`."""

import asyncio
import contextlib
import json
import logging
import secrets
import sys
import tempfile

from data import CONFIG_PATH, Data
from launcher import PASSWORD, cluster_options
from load import Load
from nodes import NEW, OLD, Node, host_of
from team import Team

# The options of the cache, and how a node fails. By default, a killed primary may lose acknowledged writes.
LAYOUTS = {
    "default": ("--cache-cluster auto", Node.stop),
    "linearizable": ("--cache-cluster auto --cache-consistency linearizable --cache-replicas 2", Node.kill),
}
# More than `log_size`, so that an absent node needs a snapshot.
MISSED_MIB = 80
STEP_SECONDS_MAX = 600


class Operator:
    def __init__(self, scratch, layout):
        options, self.fail = LAYOUTS[layout]
        peers = [f"{host_of(number)}:7848" for number in (1, 2, 3)]
        self.nodes = [
            Node(scratch, number, OLD, [*cluster_options(peer, peers), *options.split()]) for number, peer in enumerate(peers, 1)
        ]
        self.hosts = [node.host for node in self.nodes]
        self.data = Data(self.nodes)
        self.team = Team(self.nodes)

    def install(self):
        for action in (Node.spawn, Node.await_ready, Node.log_in):
            for node in self.nodes:
                action(node)
        self.nodes[0].trine("cluster ok-to-stop n1 --wait")
        self.team.set_up(self.nodes[0])
        self.work("before", self.nodes[0])

    def work(self, phase, node):
        self.data.write(phase, node)
        self.team.work(node)

    def verify(self):
        self.data.verify()
        self.team.verify()

    @contextlib.contextmanager
    def out_of_service(self, node):
        node.trine(f"cluster ok-to-stop {node.name} --wait")
        self.hosts.remove(node.host)
        yield
        self.hosts.append(node.host)

    def change(self, program, nodes):
        for node in nodes:
            with self.out_of_service(node):
                # Until the restart, the command line and the server differ.
                node.install(program)
                node.trine("cluster members")
                node.trine("status")
                node.restart_with(program)

    def fail_over(self, node):
        """The only node of its release leads and fails. The other release takes over, and later sends it a snapshot."""
        other = next(each for each in self.nodes if each is not node)
        snapshots = node.log().count("snapshot received")
        with self.out_of_service(node):
            node.trine(f"cluster transfer-leader {node.name}")
            self.fail(node)
            for number in range(MISSED_MIB):
                fields = {"group": "large", "dataId": f"{node.name}-{number}", "content": secrets.token_hex(1 << 19)}
                other.wait_for("a publish", lambda: other.request("POST", CONFIG_PATH, **fields))
            node.start()
        node.wait_for("a snapshot", lambda: node.log().count("snapshot received") > snapshots)
        self.work(f"mixed-{node.name}", node)

    def use_features(self, node):
        """These need the newest formats of the old release."""
        node.trine("ns protect before")
        node.trine("token create deployer --role before")
        node.trine("logout")
        node.log_in()

    def fail_to_finalize(self, node: Node, error: str) -> None:
        node.trine("cluster finalize-upgrade", error=error)
        assert node.is_pending()

    def fail_to_finalize_without(self, absent: Node, node: Node) -> None:
        with self.out_of_service(absent):
            absent.stop()
            self.fail_to_finalize(node, f"{absent.name} did not answer")
            absent.start()

    def finalize(self, node: Node) -> None:
        assert all(each.is_pending() for each in self.nodes)
        assert json.loads(node.trine("cluster finalize-upgrade -o json"))["changed"]
        for each in self.nodes:
            each.wait_for("the finalization", lambda: not each.is_pending())

    def roll_back_too_late(self, node: Node) -> None:
        with self.out_of_service(node):
            node.fail_to_roll_back()

    def steps(self):
        """The title of each step, and its action."""
        n1, n2, n3 = self.nodes
        yield "upgrade n1", lambda: self.change(NEW, [n1])
        yield "the new n1 fails", lambda: self.fail_over(n1)
        yield "upgrade n2", lambda: self.change(NEW, [n2])
        yield "the old n3 fails", lambda: self.fail_over(n3)
        yield "approve a request of the old n3, and revert it", lambda: self.team.revert_sprint(n1)
        yield "try to finalize beside the old n3", lambda: self.fail_to_finalize(n1, "outdated-member")
        yield "upgrade n3", lambda: self.change(NEW, [n3])
        yield "work", lambda: self.work("upgraded", n2)
        yield "protect a namespace, create a token, log out", lambda: self.use_features(n1)
        yield "try to finalize while n3 is down", lambda: self.fail_to_finalize_without(n3, n1)
        yield "roll back", lambda: self.change(OLD, self.nodes)
        yield "work", lambda: self.work("rolled-back", n2)
        yield "upgrade again", lambda: self.change(NEW, reversed(self.nodes))
        yield "finalize", lambda: self.finalize(n2)
        yield "approve an old request, and revert it", lambda: self.team.revert_sprint(n3)
        yield "roll back too late", lambda: self.roll_back_too_late(n1)


async def play(operator):
    operator.install()
    load = Load(operator.hosts, PASSWORD)
    await load.start()
    async with contextlib.aclosing(load):
        for title, action in operator.steps():
            print(title)
            async with asyncio.timeout(STEP_SECONDS_MAX):
                # A failure during the hold is the exception for slow SDKs in the guarantees.
                if title.endswith(" fails"):
                    await load.await_registered()
                await asyncio.to_thread(action)
                await asyncio.to_thread(operator.verify)
                problems = await load.verify()
            assert not problems, problems


# The SDK abandons tasks whenever it reconnects.
logging.getLogger("asyncio").disabled = True
for layout in sys.argv[1:] or LAYOUTS:
    print(f"== {layout}")
    with tempfile.TemporaryDirectory() as scratch:
        operator = Operator(scratch, layout)
        try:
            asyncio.run(play(operator))
        except BaseException:
            for node in operator.nodes:
                lines = [line for line in node.log().splitlines() if '"msg":"audit"' not in line]
                print(f"-- {node.name}", *lines[-40:], sep="\n")
            raise
        finally:
            for node in operator.nodes:
                node.kill()
