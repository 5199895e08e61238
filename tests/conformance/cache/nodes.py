"""Processes of a Redis Cluster for tests: stores of Trine and stock servers."""

import contextlib
import os
import signal
import subprocess
import tempfile
import time

import exchange
import redis
from redis.cluster import ClusterNode, RedisCluster
from launcher import Process, reserve_port, trine_command

NODE_TIMEOUT_MS = 2000
STEP_SECONDS_MAX = 60
TRINE = "server --data . --auth off --cache-cluster manual"
STOCK = "--cluster-enabled yes --appendonly yes"


class Node(Process):
    """A server with a port for Redis clients. `binary` is `None` for Trine.

    It listens on `host`. `prefix` precedes its command, and `options` follow.
    """

    def __init__(self, binary, scratch, host="127.0.0.1", prefix=(), options=(), timeout_ms=NODE_TIMEOUT_MS):
        # The second port is for nodes with two stores.
        self.host, self.port = host, reserve_port(2)
        self.is_trine = binary is None
        if self.is_trine:
            command = trine_command(*TRINE.split(), "--cache-node-timeout", f"{timeout_ms}ms", "--listen-redis", self.address)
        else:
            command = [binary, *STOCK.split(), "--cluster-node-timeout", str(timeout_ms), "--bind", host, "--port", str(self.port)]
        super().__init__(tempfile.mkdtemp(dir=scratch), [*prefix, *command, *options])

    @property
    def address(self):
        return f"{self.host}:{self.port}"

    def start(self):
        self.spawn()
        self.client = self.connect()
        self.wait_for("PING", self.client.ping, redis.RedisError)
        # Otherwise, replicas change their primary by themselves.
        self.client.config_set("cluster-allow-replica-migration", "no")

    def connect(self):
        """A client with one connection. It returns replies as they were sent, and repeats no command."""
        client = redis.Redis(self.host, self.port, socket_timeout=STEP_SECONDS_MAX, retry=None, max_connections=2)
        client.response_callbacks.clear()
        return client

    @contextlib.contextmanager
    def stopped(self):
        """Stops the process. Its sockets stay open, and accept data."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def id(self):
        return self.call("CLUSTER MYID").decode()

    def call(self, *args):
        return self.client.execute_command(*args)

    def role(self):
        return self.call("ROLE")[0].decode()

    def follows(self, primary):
        return self.call("ROLE")[:3:2] == [b"slave", primary.port]

    def cluster_info(self):
        return dict(line.split(":") for line in self.call("CLUSTER INFO").decode().split())

    def own_key(self, name):
        """A key that begins with `name`, in a slot of this primary."""
        ranges = [range(first, last + 1) for first, last, owner, *_ in self.call("CLUSTER SLOTS") if owner[2].decode() == self.id()]
        keys = (f"{name}:{number}" for number in range(10_000))
        return next(key for key in keys if any(redis.crc.key_slot(key.encode()) in slots for slots in ranges))


def until(condition, seconds=STEP_SECONDS_MAX, pause=0.05):
    """Waits until a condition holds, and returns its value."""
    end = time.monotonic() + seconds
    while True:
        error = None
        try:
            if value := condition():
                return value
        except (redis.RedisError, redis.exceptions.RedisClusterException, OSError, subprocess.CalledProcessError) as failed:
            error = failed
        if time.monotonic() > end:
            raise TimeoutError(f"not reached within {seconds} s") from error
        time.sleep(pause)


def expect(found, expected):
    if found != expected:
        raise SystemExit(f"expected {expected!r}, found {found!r}")


def refusal(client, *command):
    """The error with which a server answers a command."""
    try:
        reply = client.execute_command(*command)
    except redis.ResponseError as error:
        return error
    raise SystemExit(f"{command} is not refused: {reply!r}")


def tool(*args):
    """Runs `redis-cli --cluster`, and agrees to all its questions."""
    command = ["redis-cli", "--cluster-yes", "--cluster", *map(str, args)]
    done = subprocess.run(command, input="yes\n" * 3, capture_output=True, text=True, timeout=300)
    if done.returncode != 0:
        raise SystemExit(f"redis-cli --cluster {args} failed:\n{done.stdout[-2000:]}\n{done.stderr}")
    return done.stdout


def check(*nodes):
    """Waits until `redis-cli --cluster check` succeeds through each node, and the node serves clients."""
    for node in nodes:
        until(lambda node=node: subprocess.run(["redis-cli", "--cluster", "check", node.address], capture_output=True, check=True))
        until(lambda node=node: node.cluster_info()["cluster_state"] == "ok")


def create(*primaries):
    tool("create", *(node.address for node in primaries), "--cluster-replicas", 0)
    check(*primaries)


def cluster_client(node):
    """After a failover, a node can know for a moment that the old primary is a replica, but not who owns its slots."""
    return until(lambda: RedisCluster(startup_nodes=[ClusterNode(node.host, node.port)]))


def replicate(replica, primary, through=None):
    """Adds an empty store to the cluster of `primary`, as its replica. It first meets `through`, or the primary."""
    member = through or primary
    replica.call("CLUSTER MEET", member.host, member.port)
    until(lambda: replica.call("CLUSTER REPLICATE", primary.id()))
    until(lambda: in_step(primary, replica))


def in_step(primary, replica):
    """Whether a replica has received all that its primary has written."""
    if replica.role() != "slave" or replica.call("ROLE")[3] != b"connected":
        return False
    # WAIT only shows that the replica is online. In Redis, it ignores the writes of other connections, so the offsets are compared.
    written = primary.call("ROLE")[1]
    if replica.call("ROLE")[4] < written:
        return False
    return primary.client.dbsize() == replica.client.dbsize() and primary.call("WAIT", 1, 100) >= 1


class Ledger:
    """All keys with their content, which every step must keep."""

    def __init__(self, client):
        exchange.fill(client)
        for name in ("small", "large"):
            client.delete(f"fields:{name}")
        for number in range(500):
            client.set(f"key:{number}", number)
        self.keys = sorted(client.keys(target_nodes=RedisCluster.PRIMARIES))
        self.content = {key: exchange.content(client, key) for key in self.keys}

    def check(self, client):
        lost = [key for key in self.keys if exchange.content(client, key) != self.content[key]]
        if lost:
            raise SystemExit(f"{len(lost)} of {len(self.keys)} keys are lost or wrong: {lost[:5]}")


def promoted(replica, primary):
    """Kills a primary, and waits until its replica serves its slots."""
    primary.kill()
    until(lambda: serves(replica))


def serves(node):
    return node.role() == "master" and node.cluster_info()["cluster_state"] == "ok"


def take_over(replica, primary):
    """Exchanges the roles of two stores without losing a write."""
    # A primary ignores the request of a store that it does not know as its replica yet.
    until(lambda: replica.id() in str(primary.call("CLUSTER REPLICAS", primary.id())))
    replica.call("CLUSTER FAILOVER")
    until(lambda: replica.role() == "master")
    until(lambda: in_step(replica, primary))


@contextlib.contextmanager
def processes():
    """Yields a function that starts nodes. Ends them all, and prints their logs after a failure."""
    with tempfile.TemporaryDirectory() as scratch:
        nodes = []

        def start(*binaries, prepare=Node.start, **options):
            for binary in binaries:
                nodes.append(Node(binary, scratch, **options))
                prepare(nodes[-1])
            return nodes[-len(binaries) :]

        try:
            yield start
        except BaseException:
            for node in nodes:
                print(f"--- {'trine' if node.is_trine else 'stock'} {node.address}", *node.log().splitlines()[-15:], sep="\n")
            raise
        finally:
            for node in nodes:
                node.kill()
