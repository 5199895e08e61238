"""Stock servers, `manual`, `auto`, `manual`, stock servers: a cache makes the whole round while a client writes."""

import contextlib
import copy
import itertools
import signal
import subprocess
import threading

import redis
from nodes import NODE_TIMEOUT_MS, Ledger, check, cluster_client, create, expect, tool, until
from launcher import cluster_options, reserve_port, trine_binary, trine_command

HOSTS = ["127.0.0.11", "127.0.0.12", "127.0.0.13"]
MANUAL = ["--cache-cluster", "manual", "--cache-node-timeout", f"{NODE_TIMEOUT_MS}ms"]
LISTS = 32


class Trine:
    """One cluster of three nodes, with two stores each."""

    def __init__(self, start):
        self.api, self.peer = reserve_port(), reserve_port()
        self.nodes = [start(None, host=host, prepare=lambda node: self.spawn(node, MANUAL))[0] for host in HOSTS]
        self.seconds = [copy.copy(node) for node in self.nodes]
        for store in self.seconds:
            store.port += 1
        for store in self.nodes + self.seconds:
            store.client = store.connect()
            until(lambda store=store: store.client.config_set("cluster-allow-replica-migration", "no"))

    def spawn(self, node, mode):
        line = f"server --auth off --data data --cache-stores 2 --listen-api {node.host}:{self.api} --listen-redis {node.address}"
        cluster = cluster_options(f"{node.host}:{self.peer}", [f"{host}:{self.peer}" for host in HOSTS])
        node.command = trine_command(*line.split(), *mode, *cluster)
        node.spawn()

    def restart(self, mode):
        for node in self.nodes:
            node.kill(signal.SIGTERM)
            self.spawn(node, mode)
            node.await_ready()

    def cache(self, *args):
        """Runs `trine cache`, and returns all its output."""
        command = [trine_binary(), "cache", *args, "--server", f"{HOSTS[0]}:{self.api}"]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout

    def await_output(self, text, *args):
        try:
            until(lambda: text in self.cache(*args), pause=0.5)
        except TimeoutError:
            expect(self.cache(*args), text)


@contextlib.contextmanager
def load(node):
    """Appends numbers to lists. Yields the list of the acknowledged numbers."""
    client, acknowledged, end = cluster_client(node), [], threading.Event()

    def write():
        for number in itertools.takewhile(lambda _: not end.wait(0.002), itertools.count()):
            with contextlib.suppress(redis.RedisError, redis.exceptions.RedisClusterException):
                client.rpush(f"list:{number % LISTS}", number)
                acknowledged.append(number)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield acknowledged
    finally:
        end.set()
        writer.join()


def follow(replica, primary):
    replica.call("CLUSTER MEET", primary.host, primary.port)
    until(lambda: replica.call("CLUSTER REPLICATE", primary.id()))
    until(lambda: replica.call("ROLE")[3] == b"connected" and replica.id() in str(primary.call("CLUSTER REPLICAS", primary.id())))


def replace(primaries, successors):
    for primary, successor in zip(primaries, successors, strict=True):
        follow(successor, primary)
    check(*successors)
    for primary, successor in zip(primaries, successors, strict=True):
        # A request ends without effect if a voter does not know the replica yet.
        until(lambda it=successor: it.role() == "master" or not it.call("CLUSTER FAILOVER"), pause=1)
        until(lambda it=primary: it.role() == "slave")
    check(*successors)


def adoption(binary, step, start):
    stock, trine = start(binary, binary, binary), Trine(start)
    create(*stock)
    ledger, stores = Ledger(cluster_client(stock[0])), trine.nodes + trine.seconds
    with load(stock[0]) as acknowledged:

        @contextlib.contextmanager
        def loaded_step(text):
            with step(text):
                yield
                count = len(acknowledged)
                until(lambda: len(acknowledged) > count + LISTS)

        with loaded_step("ours replace the stock primaries"):
            replace(stock, trine.nodes)
            for replica, primary in zip(trine.seconds, trine.nodes[1:] + trine.nodes[:1], strict=True):
                follow(replica, primary)
        with loaded_step("an adoption is refused until the stock servers have left"):
            trine.await_output("has 9 members, and the nodes run 6 stores", "adopt")
            check(*stores)
            for node in stock:
                until(lambda node=node: all(node.id() in str(store.call("CLUSTER NODES")) for store in stores + stock[stock.index(node) :]))
                tool("del-node", stores[0].address, node.id())
                node.kill()
        with loaded_step("the map adopts the cache"):
            trine.await_output("has the mode auto", "adopt")
        with loaded_step("slots move, and the nodes restart with the setting auto"):
            trine.await_output("shard 2 has the slots", "move", "0-999", "--to", "2")
            trine.restart(["--cache-cluster", "auto"])
            trine.await_output("does not have the setting", "release")
        with loaded_step("the nodes restart with the setting manual"):
            trine.restart(MANUAL)
        with loaded_step("the map releases the cache"):
            trine.await_output("has the mode manual", "release")
            check(*stores)
        with loaded_step("stock servers replace ours"):
            stock = start(binary, binary, binary)
            replace([store for store in stores if store.role() == "master"], stock)
    with step(f"the stock servers have all keys, and all {len(acknowledged)} acknowledged writes"):
        client = cluster_client(stock[0])
        ledger.check(client)
        found = {int(number) for index in range(LISTS) for number in client.lrange(f"list:{index}", 0, -1)}
        expect(set(acknowledged) - found, set())
