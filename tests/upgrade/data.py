"""Data of every kind. One release writes it, and all later phases must find it unchanged."""

import json

import redis
from launcher import PASSWORD
from nodes import REQUEST_SECONDS_MAX, USER
from redis.cluster import RedisCluster

CONFIGS = 200
INSTANCES = 50
KEYS_PER_KIND = 1000
# A stream's entries and the expiry times are compared, so they must not depend on the clock.
YEAR_2100 = 4_102_444_800
CONFIG_PATH = "/nacos/v1/cs/configs"


def key_commands(prefix):
    """Yields commands that write, each with the command that reads the result. Some values exceed the compact encodings."""
    for number in range(KEYS_PER_KIND):
        ids = range(number, number + (600 if number % 100 == 0 else 8))
        pairs = [word for each in ids for word in (each, f"item-{each}")]
        text, fields, queue, members, ranks, events, visitors = (f"{prefix}:{number}:{kind}" for kind in range(7))
        yield ("SET", text, str(pairs) * 10), ("GET", text)
        yield ("EXPIREAT", text, YEAR_2100 + number), ("EXPIRETIME", text)
        yield ("HSET", fields, *pairs), ("HGETALL", fields)
        yield ("RPUSH", queue, *pairs), ("LRANGE", queue, 0, -1)
        yield ("SADD", members, *ids), ("SMEMBERS", members)
        yield ("ZADD", ranks, *pairs), ("ZRANGE", ranks, 0, -1, "WITHSCORES")
        yield ("XADD", events, "1-1", *pairs), ("XRANGE", events, "-", "+")
        yield ("PFADD", visitors, *ids), ("PFCOUNT", visitors)


class Data:
    """Generations of data. Each has a namespace, a user with an open session, configs, persistent instances and keys."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.sessions = {}
        self.replies = {}

    def write(self, name, node):
        node.trine(f"ns put {name}")
        node.trine(f"user put {name} --password-file password")
        node.trine(f"role grant {name} {name}")
        node.trine(f"permission grant {name} {name}:*:* rw")
        self.sessions[name] = token = node.session(name)
        for fields, content in configs(name):
            assert node.request("POST", CONFIG_PATH, token, content=content, **fields) == "true"
        for port in range(1, INSTANCES + 1):
            node.request("POST", "/nacos/v1/ns/instance", token, ip=node.host, port=port, ephemeral="false", **service(name))
        assert all(self.pipeline(write for write, _ in key_commands(name)))
        self.replies[name] = self.read_keys(name)
        assert all(self.replies[name])

    def verify(self):
        for name, token in self.sessions.items():
            for node in self.nodes:
                node.session(name)
                for fields, content in configs(name):
                    assert node.request("GET", CONFIG_PATH, token, consistency="linearizable", **fields) == content, fields
                listed = json.loads(node.request("GET", "/nacos/v1/ns/instance/list", token, **service(name)))["hosts"]
                assert len(listed) == INSTANCES, f"{node.name} lists {len(listed)} instances in {name}"
            for (_, read), found, expected in zip(key_commands(name), self.read_keys(name), self.replies[name], strict=True):
                assert found == expected, f"{read}: expected {expected}, found {found}"
        count = len(self.sessions)
        keys = len({read[1] for _, read in key_commands("")})
        print(f"  unchanged: {count} sessions, {count * CONFIGS} configs, {count * INSTANCES} instances, {count * keys} keys")

    def cache(self):
        client = RedisCluster if len(self.nodes) > 1 else redis.Redis
        return client(self.nodes[0].host, 6379, username=USER, password=PASSWORD, socket_timeout=REQUEST_SECONDS_MAX)

    def read_keys(self, name):
        return self.pipeline(read for _, read in key_commands(name))

    def pipeline(self, commands):
        with self.cache() as client:
            pipeline = client.pipeline(transaction=False)
            for command in commands:
                pipeline.execute_command(*command)
            return pipeline.execute()


def configs(namespace):
    for number in range(CONFIGS):
        content = "".join(f"{namespace}.route-{line}.timeout: {number}ms\n" for line in range(number + 1))
        yield {"tenant": namespace, "group": "shop", "dataId": f"app-{number}.yaml"}, content


def service(namespace):
    return {"namespaceId": namespace, "serviceName": "database"}
