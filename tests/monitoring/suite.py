"""Each test causes one fault in a cluster of three nodes, and checks everything that reaches the person on call."""

import itertools
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from dashboard import check_dashboard
from launcher import Process, cluster_options, reserve_port, trine_binary, trine_command
from monitoring import ROOT, RUNBOOK_BASE, SPEEDUP, Monitoring
from traffic import Traffic

NODES = ["n1", "n2", "n3"]
SINGLE = ["--cache-cluster=single", "--cache-replicas=1"]
AUTO = ["--cache-cluster=auto"]
PATIENCE_SECONDS = 180
POLL_SECONDS = 0.5
# Depends on the machine's other work.
UNRELATED = {"TrineFsyncSlow"}


def related(alerts):
    return {alert for alert in alerts if alert.split()[0] not in UNRELATED}


class Alerts(unittest.TestCase):
    def start(self, cache):
        """Starts a cluster, and waits until Prometheus watches it and finds no fault."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.apis, self.stores, peers = ({node: f"127.0.0.1:{reserve_port(2)}" for node in NODES} for _ in range(3))
        self.nodes = {}
        for node in NODES:
            options = [f"--name={node}", "--data=data", f"--listen-api={self.apis[node]}", f"--listen-redis={self.stores[node]}"]
            options += ["--auth=off", "--cache-max-memory=16MiB", *cache, *cluster_options(peers[node], peers.values())]
            self.nodes[node] = Process(folder / node, trine_command("server", *options))
            self.addCleanup(self.nodes[node].kill)
        self.revive(*NODES)
        self.trine("backup record")
        self.monitoring = self.enterContext(Monitoring(folder, list(self.apis.values())))
        self.monitoring.start()
        self.wait_for("three names", lambda: self.nodes_with("trine:node:info") == NODES)
        self.wait_for("replicas in sync", lambda: self.nodes_with("trine_cache_primary_link_down == 0 and trine_cache_replica == 1"))
        self.wait_for("no alert", lambda: not related(self.monitoring.active()))
        # Prometheus can evaluate the rules before it has discovered a target.
        self.monitoring.notifications.clear()

    def revive(self, *nodes):
        for node in nodes:
            self.nodes[node].spawn()
        for node in nodes:
            self.nodes[node].await_ready()

    def trine(self, line):
        command = [trine_binary(), *line.split(), "--server", self.apis["n1"]]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_SECONDS).stdout

    def write(self, node, keys):
        """Writes values of 60 kB to a node's first store until one is rejected. Returns the last reply."""
        with socket.create_connection(self.stores[node].split(":"), PATIENCE_SECONDS) as store, store.makefile("rb") as replies:
            for key in keys:
                store.sendall(f"SETRANGE {key} 0 {'v' * 60_000}\r\n".encode())
                if (reply := replies.readline()).startswith(b"-"):
                    break
        return reply

    def nodes_with(self, expression):
        """Sorted names of the nodes for which the expression has a series."""
        return sorted(labels["node"] for labels in self.monitoring.query(f"trine:node:info and on (instance) ({expression})"))

    def wait_for(self, what, probe):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not (value := probe()):
            if time.monotonic() > deadline:
                self.fail(f"waited for {what}; active: {self.monitoring.active()}, received: {list(self.monitoring.received())}")
            time.sleep(POLL_SECONDS)
        return value

    def expect(self, severities):
        """Waits until these alerts have arrived, and no other one is pending. None other may have arrived before."""
        self.wait_for(severities, lambda: severities.keys() <= self.monitoring.received().keys())
        self.wait_for("no other alert", lambda: related(self.monitoring.active()) == severities.keys())
        received = self.monitoring.received()
        self.assertEqual({name: received[name]["labels"]["severity"] for name in related(received)}, severities)
        self.assertFalse(self.monitoring.query('trine:node:info{node!~"n[123]"}'))
        for name in severities:
            self.assertIn(f"`{name.split()[0]}`", self.runbook(name))

    def expect_recovery(self):
        self.wait_for("the end of all alerts", lambda: related(self.monitoring.received()) <= self.monitoring.received("resolved").keys())

    def runbook(self, alert):
        url = self.monitoring.received()[alert]["annotations"]["runbook_url"]
        self.assertTrue(url.startswith(RUNBOOK_BASE), url)
        return (ROOT / f"docs{url.removeprefix(RUNBOOK_BASE).split('#')[0]}").read_text()

    def assert_prompt(self, alert):
        """With a scrape and an evaluation each minute, this delay keeps an alert within three minutes of its fault."""
        self.assertEqual(self.monitoring.received()[alert]["labels"]["delay"], "1m")

    def test_healthy_cluster(self):
        self.start(AUTO)
        addresses = (store.split(":") for store in self.stores.values())
        stores = [f"{host}:{int(port) + offset}" for host, port in addresses for offset in (0, 1)]
        with Traffic(self.apis["n1"], stores):
            self.wait_for("some history", lambda: self.nodes_with("count_over_time(up[1h]) > 10") == NODES)
            check_dashboard(self.monitoring.url, "healthy")
            self.expect({})

    def test_advice_and_spare_store(self):
        self.start(SINGLE)
        self.trine("config put cipher-password --content plain")
        self.wait_for("the advice", lambda: self.nodes_with('trine_warnings{kind="configs-unencrypted"}') == NODES)
        self.wait_for("only two stores with a role", lambda: len(self.nodes_with("trine_cache_replica")) == 2)
        self.assertEqual(self.nodes_with("trine_cache_primary_link_down == 1"), [])
        self.expect({})

    def test_one_node_dies(self):
        self.start(AUTO)
        self.nodes["n2"].kill()
        self.wait_for("its lost replica", lambda: self.nodes_with('trine_warnings{kind="replicas-lacking", node="n2"}'))
        self.expect({"TrineNodeDown n2": "warning"})
        self.revive("n2")
        self.expect_recovery()

    def test_one_node_falls_silent(self):
        """Unlike a killed process, a dead host closes no connections, so its instances are preserved."""
        self.start(AUTO)
        self.nodes["n2"].process.send_signal(signal.SIGSTOP)
        self.expect({"TrineNodeDown n2": "warning", "self-preservation": "warning"})

    def test_majority_dies_and_then_the_last_node(self):
        self.start(AUTO)
        self.nodes["n2"].kill()
        self.nodes["n3"].kill()
        alerts = {"TrineNoLeader": "critical", "TrineNodeDown n2": "warning", "TrineNodeDown n3": "warning"}
        self.expect(alerts | {"cache-down": "critical"})

        self.nodes["n1"].kill()
        self.wait_for("the last node's alert", lambda: "TrineNodeDown n1" in self.monitoring.received())
        self.assertIn("TrineNoLeader", self.monitoring.active())
        self.assertNotIn("TrineNoLeader", self.monitoring.received("resolved"))
        self.revive(*NODES)
        self.expect_recovery()

    def test_all_nodes_die(self):
        self.start(AUTO)
        for node in self.nodes.values():
            node.kill()
        self.expect({"TrineNoLeader": "critical"} | {f"TrineNodeDown {node}": "warning" for node in NODES})
        self.assertEqual(self.monitoring.received()["TrineNoLeader"]["annotations"]["summary"], "No node of the cluster answers")
        check_dashboard(self.monitoring.url, "all-dead")

    def test_all_targets_vanish(self):
        self.start(SINGLE)
        self.monitoring.discover([])
        self.expect({"TrineNoLeader": "critical"})
        self.assertEqual(self.monitoring.received()["TrineNoLeader"]["labels"]["job"], "trine")

    def test_leader_is_killed_every_45_seconds(self):
        self.start(AUTO)
        # The rule samples the start times every 15 s, and misses one that lasts less.
        sampled = f"last_over_time((process_start_time_seconds and on (instance) trine:node:info)[1m:{15_000 // SPEEDUP}ms])"
        self.wait_for("the first starts", lambda: self.nodes_with(sampled) == NODES)
        # After seven restarts, one of three nodes has had three.
        for _ in range(7):
            next_kill = time.monotonic() + 45 / SPEEDUP
            leader = self.wait_for("a leader", lambda: self.nodes_with("trine_raft_is_leader == 1"))[0]
            self.nodes[leader].kill()
            killed = time.time()
            self.revive(leader)
            self.wait_for("its new start", lambda: self.nodes_with(f"{sampled} > {killed}"))
            time.sleep(max(0, next_kill - time.monotonic()))
        restarted = self.nodes_with("changes(process_start_time_seconds[1h]) >= 3")
        self.assertTrue(restarted)
        self.expect({f"TrineNodeRestarts {node}": "warning" for node in restarted})
        check_dashboard(self.monitoring.url, "after-elections")

    def test_files_of_the_only_replica_are_damaged(self):
        self.start(SINGLE)
        [primary], [replica] = self.nodes_with("trine_cache_slots > 0"), self.nodes_with("trine_cache_replica == 1")
        self.write(primary, range(150))
        self.wait_for("the keys", lambda: replica in self.nodes_with("trine_cache_keys == 150"))
        self.nodes[replica].kill(signal.SIGTERM)
        largest = max(self.nodes[replica].directory.glob("data/cache*/appendonlydir/*.aof"), key=lambda path: path.stat().st_size)
        # Near the end, so that the store has loaded most keys when it fails.
        with largest.open("r+b") as file:
            file.seek(largest.read_bytes().rindex(b"v" * 100) * 9 // 10)
            file.write(b"damage")
        self.revive(replica)
        self.expect({f"store-damaged {replica}": "critical"})
        self.assert_prompt(f"store-damaged {replica}")
        self.assertNotIn(replica, self.nodes_with("trine_cache_primary_link_down or trine_cache_memory_bytes > 0"))

    def test_cache_is_full(self):
        self.start(SINGLE)
        [primary] = self.nodes_with("trine_cache_slots > 0")
        self.assertRegex(self.write(primary, itertools.count()), b"^-OOM")
        self.expect({"cache-full": "critical"})
        self.assert_prompt("cache-full")
        self.assertIn("the cache is full", self.trine("cluster warnings"))

    def test_service_has_no_healthy_instance(self):
        self.start(SINGLE)
        self.trine(f"instance put orders 127.0.0.1:{reserve_port()} --persistent")
        self.expect({"service-unhealthy": "warning"})
        self.assertIn("trine cluster warnings", self.runbook("service-unhealthy"))
        self.assertIn("orders cannot be called", self.trine("cluster warnings"))
        self.assertNotIn("orders", str(self.monitoring.query("trine_warnings")))


if __name__ == "__main__":
    unittest.main()
