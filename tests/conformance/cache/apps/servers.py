"""The servers of one run of an application: Redis as the control, or Trine. All of them need a login."""

import signal
import subprocess
from pathlib import Path

import redis
from nodes import STEP_SECONDS_MAX, Node, until
from launcher import PASSWORD, cluster_options, reserve_port, trine_binary, trine_command

ADMIN, USER = "nacos", "app"
MASTER_NAME = "default"
SHARDS = 3
# For each setting, the directive of Redis and the option of Trine.
SETTINGS = {
    "events": ("notify-keyspace-events {}", "--cache-events={}"),
    "megabytes": ("maxmemory {}mb", "--cache-max-memory={}MiB"),
    "primary": ("replicaof {0.host} {0.port}", "--cache-replica-of={0.address}"),
}
ACCOUNTS = ["user default off", *(f"user {name} on >{PASSWORD} ~* &* +@all" for name in (ADMIN, USER))]


class Server(Node):
    """A process, with a client of the administrator."""

    def __init__(self, scratch):
        super().__init__(None, scratch)
        self.port = reserve_port(SHARDS)
        self.client = self.connect(ADMIN)

    def connect(self, user=USER, **options):
        return redis.Redis(self.host, self.port, username=user, password=PASSWORD, protocol=2, socket_timeout=STEP_SECONDS_MAX, **options)

    def start(self):
        self.spawn()
        self.await_ping()

    def await_ping(self):
        with self.connect(ADMIN, retry=None) as client:
            self.wait_for("PING", client.ping, redis.RedisError)

    def shut_down(self):
        # Redis ignores the signal while it writes its first append-only file.
        until(lambda: not self.client.info("persistence")["aof_rewrite_in_progress"])
        self.kill(signal.SIGTERM)

    def restart(self):
        self.shut_down()
        self.start()

    def replicates(self, primary):
        return self.follows(primary) and self.call("ROLE")[3] == b"connected"


class Servers:
    def __init__(self, scratch):
        self.scratch, self.all = scratch, []

    def add(self):
        self.all.append(Server(self.scratch))
        return self.all[-1]

    def stock(self, *lines, binary="redis-server", options=()):
        server = self.add()
        Path(server.directory, "redis.conf").write_text("\n".join([f"bind {server.host}", f"port {server.port}", *ACCOUNTS, *lines, ""]))
        server.command = [binary, "./redis.conf", *options]
        server.start()
        return server

    def sentinel(self, primary):
        """Starts a stock Sentinel, and waits until it knows a replica that can take over."""
        settings = {"monitor": f"{primary.host} {primary.port} 1", "auth-user": ADMIN, "auth-pass": PASSWORD, "down-after-milliseconds": 5000}
        sentinel = self.stock(*(f"sentinel {name} {MASTER_NAME} {value}" for name, value in settings.items()), options=["--sentinel"])
        until(lambda: has_replica(sentinel))
        return sentinel

    def stop(self):
        for server in self.all:
            server.kill()


def has_replica(sentinel):
    return any(replica["master-link-status"] == "ok" and replica["flags"] == "slave" for replica in sentinel.client.sentinel_slaves(MASTER_NAME))


def primary_port(sentinel):
    return int(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME)[1])


class Redis(Servers):
    def standalone(self, **settings):
        lines = (SETTINGS[name][0].format(value) for name, value in settings.items())
        return self.stock("appendonly yes", "repl-diskless-sync-delay 0", f"masteruser {ADMIN}", f"masterauth {PASSWORD}", *lines)

    def sharded(self, **settings):
        lines = [SETTINGS[name][0].format(value) for name, value in settings.items()]
        nodes = [self.stock("cluster-enabled yes", *lines) for _ in range(SHARDS)]
        create = ["redis-cli", "--user", ADMIN, "--pass", PASSWORD, "--cluster-yes", "--cluster", "create", *(node.address for node in nodes)]
        subprocess.run(create, check=True, capture_output=True, timeout=STEP_SECONDS_MAX)
        until(lambda: all_shards_serve(nodes[0]), pause=0.25)
        return nodes[0]

    def replicated(self):
        """Starts a primary with a replica, and returns their sentinels."""
        primary = self.standalone()
        replica = self.standalone(primary=primary)
        until(lambda: replica.replicates(primary))
        return [self.sentinel(primary)]


class Trine(Servers):
    def spawn(self, options, *cluster, **settings):
        server = self.add()
        line = f"server --data . --listen-redis {server.address} {options}"
        server.command = trine_command(*line.split(), *cluster, *(SETTINGS[name][1].format(value) for name, value in settings.items()))
        server.spawn()
        return server

    def grant(self, server):
        """Creates the account of the application, with the simplest permission of the manual."""
        server.await_ping()
        [node] = server.await_ready()["nodes"]
        environment = {"HOME": self.scratch, "TRINE_SERVER": f"http://{node['api']}"}
        login = "--password-file password"
        for line in (f"login {login}", f"user put {USER} {login}", f"role grant apps {USER}", "permission grant apps cache/* rw"):
            subprocess.run([trine_binary(), *line.split()], cwd=server.directory, env=environment, check=True, capture_output=True)
        return server

    def standalone(self, **settings):
        login = f"--cache-primary-user {ADMIN} --cache-primary-password-file password"
        return self.grant(self.spawn(f"--cache-cluster single {login}", **settings))

    def sharded(self, **settings):
        server = self.grant(self.spawn(f"--cache-cluster auto --cache-stores {SHARDS} --cache-replicas 0", **settings))
        until(lambda: all_shards_serve(server), pause=0.25)
        return server

    def replicated(self):
        """Starts three nodes with one shard. Each node is a sentinel."""
        peers = [f"127.0.0.1:{reserve_port()}" for _ in range(3)]
        cache = "--cache-cluster single --cache-replicas 1"
        nodes = [self.spawn(f"{cache} --name n{number}", *cluster_options(peer, peers)) for number, peer in enumerate(peers)]
        self.grant(nodes[0])
        until(lambda: all(has_replica(node) and node.connect().ping() for node in nodes), pause=0.25)
        return nodes


def all_shards_serve(server):
    with redis.RedisCluster(server.host, server.port, username=USER, password=PASSWORD) as client:
        return len(client.get_primaries()) == SHARDS and not any(client.delete(f"absent:{number}") for number in range(20))
