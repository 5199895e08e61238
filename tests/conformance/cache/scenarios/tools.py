"""The commands of `redis-cli --cluster` in a mixed cluster. `life` has `reshard` and `del-node`."""

import exchange
from nodes import Ledger, check, cluster_client, create, expect, refusal, tool, until
from redis.exceptions import AskError

# Share of the slots that `rebalance` gives to a new store, compared to an old one.
WEIGHT = 0.02


def leave_slot_open(source, target):
    """Moves one of two keys of a slot, like a `reshard` that was interrupted. Returns both keys."""
    tag = source.own_key("open")
    moved, left = f"{{{tag}}}moved", f"{{{tag}}}left"
    source.call("MSET", moved, 1, left, 2)
    slot = source.call("CLUSTER KEYSLOT", tag)
    target.call("CLUSTER SETSLOT", slot, "IMPORTING", source.id())
    source.call("CLUSTER SETSLOT", slot, "MIGRATING", target.id())
    source.call("MIGRATE", target.host, target.port, moved, 0, 10_000)
    expect(type(refusal(source.client, "GET", moved)), AskError)
    expect(source.call("GET", left), b"2")
    return moved, left


def import_keys(binary, into):
    """Copies the keys of a server without cluster."""
    process, source = exchange.start_theirs(binary, into.directory, into.directory)
    try:
        keys = {f"imported:{number}": b"%d" % number for number in range(200)}
        source.mset(keys)
        port = source.connection_pool.connection_kwargs["port"]
        tool("import", into.address, "--cluster-from", f"127.0.0.1:{port}", "--cluster-copy")
    finally:
        exchange.stop(process)
    client = cluster_client(into)
    expect({key: client.get(key) for key in keys}, keys)


def tools(binary, step, start):
    nodes = ours, stock, _ = start(None, binary, None)
    create(*nodes)
    ledger = Ledger(cluster_client(ours))
    with step("info and call reach all stores"):
        for through in (ours, stock):
            expect(f"[OK] {len(ledger.keys)} keys in 3 masters" in tool("info", through.address), True)
            answers = tool("call", through.address, "CLUSTER", "MYID")
            expect([node.address for node in nodes if f"{node.address}: {node.id()}" not in answers], [])
    with step("add-node and rebalance give slots to both kinds"):
        new = start(None, binary)
        for node, through in zip(new, (stock, ours), strict=True):
            tool("add-node", node.address, through.address)
            nodes.append(node)
            until(lambda: all(int(each.cluster_info()["cluster_known_nodes"]) == len(nodes) for each in nodes))
            check(*nodes)
        weights = [f"{node.id()}={WEIGHT}" for node in new]
        tool("rebalance", ours.address, "--cluster-use-empty-masters", "--cluster-weight", *weights)
        check(*nodes)
        expect([node.cluster_info()["cluster_size"] for node in nodes], ["5"] * 5)
        ledger.check(cluster_client(stock))
    with step("fix closes a half-moved slot, in both directions"):
        for source, target in ((ours, stock), (stock, ours)):
            keys = leave_slot_open(source, target)
            tool("fix", source.address)
            check(*nodes)
            expect(cluster_client(target).mget(keys), [b"1", b"2"])
    with step("import copies the keys of a single server"):
        import_keys(binary, ours)
    with step("set-timeout changes the node timeout"):
        # The tool also sends `CONFIG REWRITE`. Trine refuses it, like a stock server without a settings file.
        tool("set-timeout", ours.address, 3000)
        for node in nodes:
            expect(b"3000" in str(node.call("CONFIG GET", "cluster-node-timeout")).encode(), True)
        ledger.check(cluster_client(ours))
