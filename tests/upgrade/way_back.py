"""Checks upgrades and rollbacks on one node, which has only its own files."""

import base64
import contextlib
import json
import secrets
import shutil
import tempfile
from pathlib import Path

from data import Data
from launcher import cluster_options
from nodes import NEW, OLD, Node, host_of

OLD_PROTOCOL = 6
CACHE_WRITES = Path(__file__).resolve().parents[2] / "crates/cache/store/tests/writes.txt"
LIBRARY = "#!lua name=library\nredis.register_function('one', function() return 1 end)"
COMMANDS = [
    "config put app.yaml --content a --note why",
    "config put app.yaml --content b --bypass why",
    "config rollback app.yaml",
    "config gray put app.yaml password --ips 127.0.0.1",
    "config put 订单.yaml --content a",
    "config delete app.yaml",
    "config put noted.yaml --content a",
    "config gray put noted.yaml password --ips 127.0.0.1 --note why",
    "config put rolled.yaml --content a",
    "config rollout start rolled.yaml password --no-wait --note why",
    "config apply --remove 订单.yaml --note why",
    "token create deployer --role ROLE_ADMIN",
    "ns protect public",
    "cache set greeting hello",
    "user put guest --password-file password",
    "user delete guest",
    "cluster rotate-token-key",
    "backup create backup",
    "logout",
]
WEBHOOK = '[webhooks.chat]\nurl = "http://127.0.0.1:1"\nsecret_file = "webhook.secret"\n'


@contextlib.contextmanager
def old_node():
    with tempfile.TemporaryDirectory() as scratch:
        node = Node(scratch, 1, OLD, ["--listen-peer=", "--cache-cluster=single", "--file=trine.toml"])
        (node.directory / "trine.toml").touch()
        try:
            node.start()
            node.log_in()
            node.trine("config put app.yaml --content old")
            node.trine("config put kept --content intact")
            yield node
        finally:
            node.kill()


def protocol_in_use(node):
    return json.loads(node.trine("status -o json"))["cluster"]["protocol"]


def both_releases_read_the_files_of_the_other(node):
    data = Data([node])
    for phase, next_program in enumerate([NEW, OLD, NEW]):
        data.write(f"rewritten-{phase}", node)
        with data.cache() as cache:
            cache.bgrewriteaof()
            node.wait_for("the rewrite", lambda: not cache.info("persistence")["aof_rewrite_in_progress"])
        data.write(f"appended-{phase}", node)
        if node.program == NEW:
            use_a_webhook(node)
            data.verify()
            for line in COMMANDS:
                node.trine(line)
            node.log_in()
            assert protocol_in_use(node) == OLD_PROTOCOL
        node.restart_with(next_program)
        data.verify()
    restore(node, OLD)


def restore(node, program):
    node.stop()
    shutil.rmtree(node.directory / "data")
    node.install(program)
    node.trine("backup restore backup --data data")
    node.start()
    expect_data(node)


def expect_data(node):
    node.log_in()
    assert node.trine("config get kept") == "intact"


def roll_back(node):
    assert protocol_in_use(node) == OLD_PROTOCOL
    node.restart_with(OLD)
    expect_data(node)


def a_restore_allows_a_rollback(node):
    node.trine("backup create backup")
    restore(node, NEW)
    roll_back(node)


def a_recovery_allows_a_rollback():
    peers = [f"{host_of(number)}:7848" for number in (1, 2, 3)]
    with tempfile.TemporaryDirectory() as scratch, contextlib.ExitStack() as running:
        nodes = [Node(scratch, number, OLD, [*cluster_options(it, peers), "--cache-cluster=auto"]) for number, it in enumerate(peers, 1)]
        for node in nodes:
            node.spawn()
            running.callback(node.kill)
        survivor = nodes[0]
        survivor.await_ready()
        survivor.log_in()
        survivor.trine("config put kept --content intact")
        for node in nodes:
            node.kill()
        survivor.install(NEW)
        survivor.trine("cluster recover --data data --yes")
        survivor.start()
        survivor.log_in()
        roll_back(survivor)


def the_old_release_replays_every_cache_write(node):
    """The store's own test compares only the names of the logged commands. This one also covers their options."""
    lines = [line for line in CACHE_WRITES.read_text().splitlines() if line and not line.startswith("#")]
    setup = [line.removeprefix("given: ") for line in lines if line.startswith("given: ")]
    cases = [line for line in lines if not line.startswith("given: ")]
    node.restart_with(NEW)
    with Data([node]).cache() as cache:
        for case in cases:
            for line in ("flushall", *setup, case):
                run_in_cache(cache, line)
        cache.set("last", "replayed")
        assert cache.info("persistence")["aof_rewrites"] == 0, "a rewrite has replaced the logged commands"
    node.restart_with(OLD)
    with Data([node]).cache() as cache:
        assert cache.get("last") == b"replayed"


def run_in_cache(cache, line):
    placeholders = {"PAYLOAD": lambda: cache.dump("string"), "LIBRARIES": cache.function_dump, "LIBRARY": lambda: LIBRARY}
    cache.execute_command(*(placeholders[word]() if word in placeholders else word for word in line.split()))


def use_a_webhook(node):
    secret = node.directory / "webhook.secret"
    secret.touch(0o600)
    secret.write_bytes(b"whsec_" + base64.b64encode(secrets.token_bytes(32)))
    (node.directory / "trine.toml").write_text(WEBHOOK)
    node.restart_with(NEW)
    node.wait_for("the webhook", lambda: json.loads(node.trine("cluster webhooks -o json"))["items"][0]["active"])
    (node.directory / "trine.toml").write_text("")


for check in (
    both_releases_read_the_files_of_the_other,
    a_restore_allows_a_rollback,
    the_old_release_replays_every_cache_write,
):
    print(check.__name__.replace("_", " "))
    with old_node() as node:
        check(node)
print("a recovery allows a rollback")
a_recovery_allows_a_rollback()
