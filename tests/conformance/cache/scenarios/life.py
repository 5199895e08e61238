"""The life of a mixed cluster: replicas, failovers, resharding, messages, restarts, and the move to Trine and back."""

from nodes import Ledger, check, cluster_client, create, in_step, promoted, replicate, take_over, tool, until


def move_slots(source, target, count, through):
    # `reshard` refuses while the stores disagree.
    check(through)
    arguments = ["--cluster-from", source.id(), "--cluster-to", target.id(), "--cluster-slots", count]
    tool("reshard", through.address, *arguments)


def message_crosses(sender, receiver):
    with receiver.client.pubsub() as subscription:
        subscription.subscribe("news")
        subscription.get_message(timeout=5)
        sender.client.publish("news", "hello")
        message = subscription.get_message(timeout=5)
        if message is None or message["data"] != b"hello":
            raise SystemExit("a message did not reach the other server")


def life(binary, step, start):
    ours, first, second = start(None, binary, binary)
    with step("redis-cli creates a cluster"):
        create(ours, first, second)
    with step("clients write through redirects"):
        client = cluster_client(ours)
        ledger = Ledger(client)
        ledger.check(cluster_client(first))
    with step("messages cross in both directions"):
        message_crosses(ours, first)
        message_crosses(first, ours)
    with step("a stock store replicates ours"):
        [stock_replica] = start(binary)
        replicate(stock_replica, ours)
    with step("ours replicates a stock store"):
        [our_replica] = start(None)
        replicate(our_replica, first)
    with step("ours replaces a stock primary"):
        promoted(our_replica, first)
        ledger.check(cluster_client(our_replica))
    with step("a stock replica replaces ours"):
        promoted(stock_replica, ours)
        ledger.check(cluster_client(stock_replica))
    with step("the killed stores return as replicas"):
        first.start()
        ours.start()
        until(lambda: first.role() == "slave" and in_step(our_replica, first))
        until(lambda: ours.role() == "slave" and in_step(stock_replica, ours))
        check(first, ours)
    with step("CLUSTER FAILOVER returns the roles"):
        for replica, primary in ((ours, stock_replica), (first, our_replica)):
            take_over(replica, primary)
        ledger.check(cluster_client(second))
    with step("slots move in both directions"):
        move_slots(ours, first, 500, through=ours)
        move_slots(first, ours, 500, through=first)
        check(ours, first)
        ledger.check(cluster_client(ours))
    with step("a live stock cluster moves to ours, and back"):
        primaries = [first, second]
        for kind in (None, binary):
            targets = start(kind, kind)
            for target, primary in zip(targets, primaries, strict=True):
                replicate(target, primary)
                take_over(target, primary)
                # `del-node` gives another primary to a replica of the old one, and then fails because that replica is loading.
                until(lambda new=targets[0]: our_replica.follows(new) and in_step(new, our_replica))
                check(ours)
                tool("del-node", ours.address, primary.id())
            check(ours, *targets)
            ledger.check(cluster_client(ours))
            primaries = targets
