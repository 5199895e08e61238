"""A value beyond a limit reaches the cache in every possible way: a stream whose group has too long a name.

Each way ends with an error that names the key, and nothing is skipped.
"""

import os
import subprocess

from nodes import check, create, expect, in_step, refusal, until


def expect_refused_files(start, key, source, name):
    """Starts a store with a copy of a file or folder of a stock server."""

    def prepare(node):
        os.mkdir(f"{node.directory}/cache")
        subprocess.run(["cp", "-r", f"{source.directory}/{name}", f"{node.directory}/cache"], check=True)
        node.spawn()

    [node] = start(None, prepare=prepare)
    until(lambda: any(key in line and "cache not started" in line for line in node.log().splitlines()))
    expect("repair its files" in node.log(), False)


def unsupported(binary, step, start):
    ours, stock, other, early, late = start(None, binary, binary, None, None)
    create(ours, stock, other)
    key = stock.own_key("events")
    for replica in (early, late):
        replica.call("CLUSTER MEET", stock.host, stock.port)
    until(lambda: early.call("CLUSTER REPLICATE", stock.id()))
    until(lambda: in_step(stock, early))
    with step("its command ends the replication"):
        stock.call("XGROUP CREATE", key, "g" * 5000, 0, "MKSTREAM")
        stock.call("SET", stock.own_key("later"), 1)
        until(lambda: key in early.log())
        expect((early.call("ROLE")[3] == b"connected", early.call("DBSIZE")), (False, 0))
    with step("the value ends a full synchronisation"):
        until(lambda: late.call("CLUSTER REPLICATE", stock.id()))
        until(lambda: key in late.log())
        expect(stock.call("WAIT", 1, 100), 0)
        expect(key.encode() in late.call("INFO", "replication"), True)
        expect(b"loading:1" in late.call("INFO", "persistence").split(), True)
    with step("the value stays at the source of MIGRATE"):
        slot = stock.call("CLUSTER KEYSLOT", key)
        check(ours)
        ours.call("CLUSTER SETSLOT", slot, "IMPORTING", stock.id())
        expect(key in str(refusal(stock.client, "MIGRATE", ours.host, ours.port, key, 0, 10_000)), True)
        expect(stock.call("EXISTS", key), 1)
    with step("a log or a file with the value is refused"):
        until(lambda: stock.call("SAVE"))
        for name in ("appendonlydir", "dump.rdb"):
            expect_refused_files(start, key, stock, name)
