"""Replicas and failovers in a mixed cluster."""

import contextlib
import signal
import socket

from nodes import STEP_SECONDS_MAX, Ledger, check, cluster_client, create, expect, in_step, promoted, refusal, replicate, serves, until
from redis.exceptions import MovedError

# Number of connections with a write that waits in the socket of a stopped primary.
WAITING_WRITES = 20


def read_replica(primary, replica):
    key, client = primary.own_key("read"), replica.connect()
    primary.call("SET", key, "new")
    expect(primary.call("WAIT", 1, STEP_SECONDS_MAX * 1000), 1)
    expect(type(refusal(client, "GET", key)), MovedError)
    client.execute_command("READONLY")
    expect(client.get(key), b"new")
    expect(type(refusal(client, "SET", key, "other")), MovedError)
    client.execute_command("READWRITE")
    expect(type(refusal(client, "GET", key)), MovedError)
    with replica.stopped():
        primary.call("SET", key, "newer")
        expect(primary.call("WAIT", 1, 100), 0)
    expect(primary.call("WAIT", 1, STEP_SECONDS_MAX * 1000), 1)


def settle(nodes, replica, primary):
    """Waits until all stores know that `replica` follows `primary`."""
    until(lambda: replica.follows(primary) and in_step(primary, replica))
    for node in nodes:
        until(lambda node=node: replica.id() in str(node.call("CLUSTER REPLICAS", primary.id())))
        until(lambda node=node: b"fail" not in node.call("CLUSTER NODES").replace(b"nofailover", b""))
    check(*nodes)


def write_to_stopped(primary, replica):
    """A primary that was replaced during a pause finds writes in its sockets. It must confirm none."""
    key = primary.own_key("paused")
    request = f"INCR {key}\r\n".encode()
    with contextlib.ExitStack() as stack:
        address = (primary.host, primary.port)
        connections = [stack.enter_context(socket.create_connection(address, STEP_SECONDS_MAX)) for _ in range(WAITING_WRITES)]
        for connection in connections:
            connection.sendall(request)
            expect(connection.recv(100)[:1], b":")
        until(lambda: in_step(primary, replica))
        with primary.stopped():
            for connection in connections:
                connection.sendall(request)
            until(lambda: serves(replica))
        for connection in connections:
            with contextlib.suppress(ConnectionResetError):
                expect(connection.recv(100)[:1] in (b"-", b""), True)
    expect(replica.call("GET", key), b"%d" % WAITING_WRITES)


def fail_over(mode, replica, unreachable):
    """Promotes a replica by command alone, while some stores are stopped."""
    replica.call("CONFIG SET", "cluster-replica-no-failover", "yes")
    with contextlib.ExitStack() as stack:
        for node in unreachable:
            stack.enter_context(node.stopped())
        replica.call("CLUSTER FAILOVER", mode)
        until(lambda: replica.role() == "master")
    replica.call("CONFIG SET", "cluster-replica-no-failover", "no")


def restart(nodes):
    ids = [node.id() for node in nodes]
    for node in nodes:
        node.kill(signal.SIGTERM)
    for node in nodes:
        node.start()
    expect([node.id() for node in nodes], ids)
    check(*nodes)


def failovers(binary, step, start):
    nodes = ours, first, second, behind_ours, behind_first, behind_second = start(None, binary, binary, binary, binary, None)
    create(ours, first, second)
    ledger = Ledger(cluster_client(ours))
    pairs = ((behind_ours, ours), (behind_first, first), (behind_second, second))
    for replica, primary in pairs:
        replicate(replica, primary)
    for replica, primary in pairs:
        settle(nodes, replica, primary)
    with step("READONLY and WAIT, with either kind as replica"):
        read_replica(ours, behind_ours)
        read_replica(second, behind_second)
    with step("a stock replica needs our report and our vote"):
        # Two of three primaries are left, and both are needed for a majority.
        promoted(behind_first, first)
        expect(int(ours.cluster_info()["cluster_stats_messages_auth-ack_sent"]) > 0, True)
        first.start()
        settle(nodes, first, behind_first)
    with step("ours confirms no write that has waited during SIGSTOP"):
        write_to_stopped(ours, behind_ours)
        settle(nodes, ours, behind_ours)
    with step("ours is elected by stock votes alone"):
        promoted(behind_second, second)
        second.start()
        settle(nodes, second, behind_second)
        ledger.check(cluster_client(ours))
    # `TAKEOVER` needs no majority, so a second primary is stopped.
    for mode, others in (("FORCE", []), ("TAKEOVER", [behind_first])):
        with step(f"CLUSTER FAILOVER {mode}, in both directions"):
            first.call("CONFIG SET", "cluster-replica-no-failover", "yes")
            for replica, primary in ((ours, behind_ours), (behind_ours, ours)):
                fail_over(mode, replica, [primary, *others])
                settle(nodes, primary, replica)
                ledger.check(cluster_client(replica))
    with step("all stores restart, with the same ids and keys"):
        restart(nodes)
        ledger.check(cluster_client(ours))


def migrate_replica(kind, other_kind, start):
    """A primary loses its only replica, and gets one of the two that another primary has."""
    primaries = rich, poor, third = start(other_kind, other_kind, kind)
    create(*primaries)
    poor.call("SET", poor.own_key("kept"), 1)
    *spare, lost, staying = start(kind, kind, other_kind, kind)
    pairs = ((spare[0], rich), (spare[1], rich), (lost, poor), (staying, third))
    for replica, primary in pairs:
        replicate(replica, primary)
    for replica, primary in pairs:
        settle([*primaries, *spare, lost, staying], replica, primary)
    for replica in spare:
        # A store of Trine follows only a primary that an administrator has named.
        replica.call("CLUSTER MEET", poor.host, poor.port)
        replica.call("CONFIG SET", "cluster-allow-replica-migration", "yes")
    lost.kill()
    until(lambda: any(replica.follows(poor) and in_step(poor, replica) for replica in spare))
    expect(sum(replica.follows(rich) for replica in spare), 1)


def our_replica_migrates(binary, step, start):
    with step("our spare replica migrates to a stock primary"):
        migrate_replica(None, binary, start)


def stock_replica_migrates(binary, step, start):
    with step("a spare stock replica migrates to our primary"):
        migrate_replica(binary, None, start)
