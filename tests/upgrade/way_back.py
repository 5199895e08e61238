"""Checks the lists in docs/operate/upgrade.md of what ends the way back, on one node, which has only its own files."""

import base64
import contextlib
import json
import secrets
import tempfile

from data import Data
from nodes import NEW, OLD, Node

OLD_PROTOCOL = 3
KEEPS = [
    "config put app.yaml --content a --note why",
    "config put app.yaml --content b --bypass why",
    "config rollback app.yaml",
    "config gray put app.yaml password --ips 127.0.0.1",
    "config put 订单.yaml --content a",
    "config delete app.yaml",
    "cache set greeting hello",
    "user put guest --password-file password",
    "user delete guest",
    "cluster rotate-token-key",
    "backup create backup",
]
ENDS = [
    "logout",
    "token create deployer --role ROLE_ADMIN",
    "ns protect public",
    "config gray put app.yaml password --ips 127.0.0.1 --note why",
    "config rollout start app.yaml password --no-wait --note why",
    "config apply --remove app.yaml --note why",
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
            for line in KEEPS:
                node.trine(line)
                assert protocol_in_use(node) <= OLD_PROTOCOL, line
        node.restart_with(next_program)
        data.verify()
    node.install(OLD)
    node.trine("backup verify backup")


def expect_no_way_back(node):
    node.fail_to_roll_back()
    node.log_in()
    assert node.trine("config get kept") == "intact"
    assert protocol_in_use(node) > OLD_PROTOCOL


def use_a_webhook(node):
    secret = node.directory / "webhook.secret"
    secret.touch(0o600)
    secret.write_bytes(b"whsec_" + base64.b64encode(secrets.token_bytes(32)))
    (node.directory / "trine.toml").write_text(WEBHOOK)
    node.restart_with(NEW)
    node.wait_for("the webhook", lambda: json.loads(node.trine("cluster webhooks -o json"))["items"][0]["active"])
    (node.directory / "trine.toml").write_text("")


for line in ENDS:
    print(f"ends the way back: trine {line}")
    with old_node() as node:
        node.restart_with(NEW)
        node.trine(line)
        expect_no_way_back(node)
print("ends the way back: a webhook")
with old_node() as node:
    use_a_webhook(node)
    expect_no_way_back(node)
print(f"keeps the way back: ordinary writes, and {len(KEEPS)} commands")
with old_node() as node:
    both_releases_read_the_files_of_the_other(node)
