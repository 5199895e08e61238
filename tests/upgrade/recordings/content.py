"""Data of every kind that a release can store, and the questions that read it."""

import contextlib
import hashlib
import json
import urllib.error
from typing import Any

from release import PASSWORD, Node, Release, redis, wait_for

CONFIGS = "/nacos/v1/cs/configs"
YEAR_2100 = 4_102_444_800
# Large enough for the tables to cut it into chunks.
LARGE = "".join(f"route-{line}: 路由\n" for line in range(400))

CONFIG_FIELDS = "content md5 type appName desc configTags use effect schema encryptedDataKey createTime modifyTime createUser createIp"
HISTORY_FIELDS = "totalCount pageItems id opType srcUser srcIp lastModifiedTime"
INSTANCE_FIELDS = "hosts ip port weight enabled ephemeral clusterName metadata zone"


def only(value: Any, fields: list[str]) -> Any:
    """Leaves out the other fields, such as times of the reply, at every depth."""
    if isinstance(value, dict):
        return {name: only(inner, fields) for name, inner in value.items() if name in fields}
    return [only(item, fields) for item in value] if isinstance(value, list) else value


def history(key: str) -> str:
    return f"/nacos/v1/cs/history?search=accurate&{key}&pageNo=1&pageSize=100"


class Content:
    def __init__(self, release: Release, nodes: list[Node]) -> None:
        self.release, self.nodes, self.node = release, nodes, nodes[0]
        # Each path with the fields to keep, or with `None` for plain text.
        self.questions: dict[str, str | None] = {}
        self.cache_questions: list[str] = []
        # API tokens, and whether they are valid.
        self.tokens: dict[str, bool] = {}

    def write(self, name: str) -> None:
        """Writes a namespace, a user and much else with this name. Accounts come first, because they cause a checkpoint."""
        wait_for(lambda: self.publish("", "ready", name))
        self.node.trine("cluster join-token")
        self.write_accounts(name)
        self.write_configs(name)
        self.write_rollout(name)
        self.write_reviews(name)
        self.write_registry(name)
        self.write_conditionally(name)
        self.write_keys(name)

    def write_last(self) -> None:
        wait_for(lambda: self.publish("second", "last", "only two nodes have this"))

    def publish(self, namespace: str, data_id: str, content: str, headers: dict[str, str] | None = None, **fields: str) -> None:
        key = {"tenant": namespace, "group": "DEFAULT_GROUP", "dataId": data_id}
        assert self.node.request("POST", CONFIGS, headers, content=content, **key, **fields) == "true"
        self.ask_config(namespace, data_id)

    def ask_config(self, namespace: str, data_id: str) -> None:
        key = f"tenant={namespace}&group=DEFAULT_GROUP&dataId={data_id}"
        self.questions[f"{CONFIGS}?{key}&show=all"] = CONFIG_FIELDS
        self.questions[history(key)] = HISTORY_FIELDS

    def write_accounts(self, name: str) -> None:
        def post(path: str, **fields: str) -> None:
            self.node.request("POST", f"/nacos/v1/{path}", **fields)

        for namespace in (name, f"{name}-prod"):
            post("console/namespaces", customNamespaceId=namespace, namespaceName=namespace.title(), namespaceDesc="recorded")
        post("auth/users", username=name, password=PASSWORD)
        post("auth/roles", role=f"{name}-team", username=name)
        post("auth/permissions", role=f"{name}-team", resource=f"{name}:*:*", action="rw")
        post("auth/permissions", role=f"{name}-team", resource="*:*:*", action="r")
        if not self.release.is_before_protocol_7():
            self.node.trine(f"permission grant {name}-team cache@default/{name}:* rw")
        self.questions["/nacos/v1/console/namespaces"] = "data namespace namespaceShowName configCount"
        self.questions["/nacos/v1/auth/roles?search=accurate&pageNo=1&pageSize=100"] = "pageItems role username"
        self.questions["/nacos/v1/auth/permissions?search=accurate&pageNo=1&pageSize=100"] = "pageItems role resource action"
        if self.release.has("token"):
            for token, is_valid in ((f"{name}-kept", True), (f"{name}-revoked", False)):
                self.tokens[self.node.trine(f"token create {token} --role {name}-team").strip()] = is_valid
            self.node.trine(f"token revoke {name}-revoked")
        if self.release.has("audit"):
            for action in ("user.", "token.", "config."):
                self.questions[f"/v1/audit?event={action}&limit=1000"] = "items id at actor address action resource detail result"
        if self.release.has("review"):
            self.node.trine(f"permission grant {name}-team approve/{name}-prod:*:* w")
            self.publish(f"{name}-prod", "reviewed", "size=0")
            self.node.trine(f"ns protect {name}-prod")
            self.questions[f"/v1/namespaces/{name}-prod"] = "protected"

    def write_configs(self, name: str) -> None:
        key = f"tenant={name}&group=DEFAULT_GROUP&dataId"
        details = {"type": "yaml", "appName": "shop", "desc": "商店", "config_tags": "a,b", "use": "u", "effect": "e", "schema": "s"}
        self.publish(name, "app", "a: 1", **details)
        self.publish(name, "app", "a: 2", {"casMd5": hashlib.md5(b"a: 1").hexdigest()}, **details)
        # The log keeps this write, although it has no effect.
        with contextlib.suppress(urllib.error.HTTPError):
            self.publish(name, "app", "a: refused", {"casMd5": hashlib.md5(b"a: 1").hexdigest()})
        self.publish(name, "gray", "a: main")
        self.publish(name, "gray", "a: beta", {"betaIps": "127.0.0.9"})
        self.publish(name, "gray", "a: tagged", tag="canary")
        self.questions[f"{CONFIGS}?{key}=gray&beta=true"] = "data content md5 betaIps"
        self.questions[f"{CONFIGS}?{key}=gray&tag=canary"] = None
        self.publish(name, "large", LARGE[:2000])
        self.node.request("PUT", "/v1/configs/large", {"Content-Type": "text/plain"}, LARGE, namespace=name)
        self.publish(name, "cipher-key", "c2VjcmV0", encryptedDataKey="the-key")
        self.publish(name, "gone", "soon deleted")
        self.node.request("DELETE", f"{CONFIGS}?{key}=gone")
        del self.questions[f"{CONFIGS}?{key}=gone&show=all"]
        # By default, these versions expire after 30 days, and a recording must outlast that.
        if self.release.has("config retention"):
            self.node.trine("config retention --age 36500d")
        else:
            del self.questions[history(f"{key}=gone")], self.questions[history(f"{key}=gray")]
        if self.release.has("config import"):
            self.node.trine(f"config export {name}.zip -n {name}")
            self.node.trine(f"config import {name}.zip -n public --policy overwrite")
            self.ask_config("", "large")

    def write_rollout(self, name: str) -> None:
        if self.release.has("config rollout"):
            self.publish(name, "pool", "size=1")
            self.node.trine(f"config rollout start pool -n {name} --content size=2 --interval 2h --no-wait")
            self.node.trine(f"config rollout stop pool -n {name}")
            self.questions[f"/v1/configs/pool/rollout?namespace={name}"] = "state md5"

    def write_reviews(self, name: str) -> None:
        if not self.release.has("review"):
            return
        put = f"config put reviewed -n {name}-prod --content"
        self.node.trine(f"{put} size=1 --bypass outage")
        approved = json.loads(self.node.trine(f"{put} size=2 --request approved -o json"))["id"]
        headers = {"Authorization": f"Bearer {self.node.session(name)}", "Content-Type": "application/json"}
        self.node.request("POST", f"/v1/change-requests/{approved}/approve", headers, "{}")
        pending = json.loads(self.node.trine(f"{put} size=3 --request pending -o json"))["id"]
        for request in (approved, pending):
            self.questions[f"/v1/change-requests/{request}"] = "id state note author created_at decision user changes before after content"
        self.node.trine(f"config put noted -n {name} --content a=1 --note why")
        self.questions[f"/v1/configs/noted/history?namespace={name}"] = "changes md5 note revision"

    def write_registry(self, name: str) -> None:
        service = {"namespaceId": name, "serviceName": "db"}
        self.node.request("POST", "/nacos/v1/ns/service", protectThreshold="0.5", metadata='{"zone":"all"}', **service)
        for port in ("1", "2"):
            instance = {"ip": "127.0.0.9", "port": port, "ephemeral": "false", **service}
            self.node.request("POST", "/nacos/v1/ns/instance", weight=port, metadata='{"zone":"a"}', **instance)
        self.node.request("PUT", "/nacos/v1/ns/instance", weight="7", metadata='{"zone":"b"}', **instance)
        self.questions[f"/nacos/v1/ns/service?namespaceId={name}&serviceName=db"] = "protectThreshold metadata zone"
        self.questions[f"/nacos/v1/ns/instance/list?namespaceId={name}&serviceName=db"] = INSTANCE_FIELDS
        self.node.trine(f"lock acquire {name} --owner recorder --ttl 24h")
        self.questions[f"/v1/locks/{name}"] = "key owner token ttl_ms granted_at"

    def write_conditionally(self, name: str) -> None:
        """Entries with conditions on a revision, on gray versions and on a digest."""
        if self.release.is_before_protocol_7():
            return

        def send(method: str, path: str, version: int | str, body: str = "", **fields: str) -> None:
            self.node.request(method, path, {"If-Match": f'"{version}"', "Content-Type": "application/json"}, body, namespace=name, **fields)

        def read(path: str) -> Any:
            return json.loads(self.node.request("GET", path, namespace=name))

        for data_id in ("guarded", "ended"):
            self.publish(name, data_id, "a: 1")
        revision = read("/v1/configs/guarded")["revision"]
        send("PUT", "/v1/configs/guarded", revision, "a: matched")
        # The log keeps this write too, and only its condition stops it.
        with contextlib.suppress(urllib.error.HTTPError):
            send("PUT", "/v1/configs/guarded", revision, "a: unmatched")
        send("PUT", "/v1/services/db", read("/v1/services/db")["etag"], '{"protect_threshold":0.25,"metadata":{"zone":"all"}}')

        self.publish(name, "ended", "a: beta", {"betaIps": "127.0.0.9"})
        self.publish(name, "ended", "a: tagged", tag="canary")
        newest = max(gray["revision"] for gray in read("/v1/gray-versions")["items"] if gray["data_id"] == "ended")
        send("DELETE", "/v1/configs/ended", read("/v1/configs/ended")["revision"], stop_gray="true", gray_revision=str(newest))
        del self.questions[f"{CONFIGS}?tenant={name}&group=DEFAULT_GROUP&dataId=ended&show=all"]
        self.questions[f"/v1/gray-versions?namespace={name}"] = "items data_id name revision"

    def write_keys(self, name: str) -> None:
        if not self.node.cache_options:
            return
        for write, read in (
            ("SET {} value", "GET {}"),
            (f"SET {{}} value EXAT {YEAR_2100}", "EXPIRETIME {}"),
            ("HSET {} field value", "HGETALL {}"),
            ("RPUSH {} a b c", "LRANGE {} 0 -1"),
            ("SADD {} 1 2 3", "SMISMEMBER {} 1 2 3 4"),
            ("ZADD {} 1.5 a 2 b", "ZRANGE {} 0 -1 WITHSCORES"),
            ("XADD {} 1-1 field value", "XRANGE {} - +"),
        ):
            if write.startswith("XADD") and self.release.is_before_format_3():
                continue  # Format 2 had no streams.
            key = f"{name}:{len(self.cache_questions)}"
            wait_for(lambda: self.ask_cache(write.format(key)))
            self.cache_questions.append(read.format(key))

    def ask_cache(self, command: str) -> list[str]:
        return redis(self.node.redis_port, command)

    def cache_answers(self) -> dict[str, list[str]]:
        return {command: wait_for(lambda: self.ask_cache(command)) for command in self.cache_questions}

    def http_answers(self) -> dict[str, Any]:
        answers = {path: self.node.request("GET", path) for path in self.questions}
        return {path: only(json.loads(answers[path]), fields.split()) if fields else answers[path] for path, fields in self.questions.items()}
