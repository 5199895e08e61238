"""A team that changes its configs in every phase of an upgrade, and always leaves work for the next one."""

import hashlib
import json
import urllib.error

from data import CONFIG_PATH

GRAY_TAG = "canary"


class Team:
    """A pipeline promotes from `staging` to the protected `prod`, and a reviewer approves."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.sprint = 0
        self.pending = None
        self.approved = []
        self.published = []
        self.ended_sessions = []

    def set_up(self, node):
        for line in (
            "ns put staging",
            "ns put prod",
            "user put reviewer --password-file password",
            "role grant reviewers reviewer",
            "permission grant reviewers prod:*:config/* r",
            "permission grant reviewers approve/prod:*:* w",
            "config put flags.properties -n staging --content sprint=0",
            "ns protect prod",
        ):
            node.trine(line)
        self.share_token("pipeline", node.trine("token create pipeline --role ROLE_ADMIN"))
        self.share_token("reviewer", node.session("reviewer"))
        self.begin_sprint(node)

    def share_token(self, name, token):
        for node in self.nodes:
            (node.directory / name).touch(0o600)
            (node.directory / name).write_text(token)

    def work(self, node):
        self.finish_sprint(node)
        self.repair_mistake(node)
        self.begin_sprint(node)
        self.log_out(node)

    def begin_sprint(self, node):
        self.sprint += 1
        node.trine(f"config put app.properties -n staging --content {self.draft} --note tested --token-file pipeline")
        promote = "config promote app.properties --from staging --to prod --take sprint --yes --request please"
        self.pending = query(node, f"{promote} --token-file pipeline")["id"]
        node.trine(f"config gray put flags.properties -n staging --content {self.draft} --tag {GRAY_TAG}")
        node.trine(f"config put pool.properties -n staging --content size={self.sprint}")
        node.trine("config rollout start pool.properties -n staging --content size=0 --interval 2h --no-wait")

    def finish_sprint(self, node):
        node.trine(f"review approve {self.pending} --yes --token-file reviewer")
        self.approved.append(self.pending)
        self.published.append(self.draft)
        node.trine("config rollout stop pool.properties -n staging")

    def repair_mistake(self, node):
        mistake = "config put app.properties -n prod --content sprint=wrong"
        node.trine(mistake, error="review-required")
        node.trine(f"{mistake} --bypass hurry")
        node.trine("config rollback app.properties -n prod --bypass outage")
        self.published += ["sprint=wrong", self.draft]

    def log_out(self, node):
        token = node.session("reviewer")
        node.request("POST", "/v1/logout", token)
        self.ended_sessions.append(token)

    def revert_sprint(self, node):
        before = self.published[-1]
        self.finish_sprint(node)
        node.trine(f"config revert --change-request {self.approved[-1]} --bypass outage")
        self.published.append(before)
        self.begin_sprint(node)

    @property
    def draft(self):
        return f"sprint={self.sprint}"

    def verify(self):
        for node in self.nodes:
            # A linearizable read also brings the node up to date for the other checks.
            assert read(node, "prod", "app.properties") == self.published[-1]
            assert read(node, "staging", "flags.properties", tag=GRAY_TAG) == self.draft
            history = query(node, "config history app.properties -n prod --limit 100")["changes"]
            assert [version["md5"] for version in reversed(history)] == [md5(it) for it in self.published], history
            states = {request["id"]: request["state"] for request in query(node, "review list --all")["items"]}
            assert states == dict.fromkeys(self.approved, "approved") | {self.pending: "pending"}, states
            assert not any(is_valid(node, token) for token in self.ended_sessions), f"{node.name} has forgotten a logout"


def query(node, line):
    return json.loads(node.trine(f"{line} -o json"))


def md5(content):
    return hashlib.md5(content.encode()).hexdigest()


def read(node, namespace, data_id, token=None, **fields):
    key = {"tenant": namespace, "group": "DEFAULT_GROUP", "dataId": data_id}
    return node.request("GET", CONFIG_PATH, token, consistency="linearizable", **key, **fields)


def is_valid(node, token):
    try:
        read(node, "prod", "app.properties", token)
    except urllib.error.HTTPError as error:
        assert error.code == 403, error
        return False
    return True
