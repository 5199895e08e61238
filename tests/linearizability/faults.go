package linearizability

import (
	"math/rand/v2"
	"os"
	"syscall"
	"time"
)

const (
	// With this delay, a leader repeats its requests before their answers arrive, but no timeout expires.
	lateBy = 150 * time.Millisecond
	// Longest time by which clients overtake the packets of other nodes. Their reads still wait when these arrive.
	headStartMax = 200 * time.Millisecond
)

// A fault lasts until the clients have made progress in spite of it, so no test depends on the machine's speed.
type fault struct {
	name string
	run  func(w *workload, primary int)
}

var partition = fault{"partition the primary", func(w *workload, primary int) {
	w.isolate(primary)
	w.awaitProgress(primary)
	w.heal()
}}

// The replaced primary wakes up to new requests of clients, and then to answers from before its pause.
var lateAnswers = fault{"pause the primary while its answers are late", func(w *workload, primary int) {
	w.delayOutput(primary, lateBy)
	w.awaitProgress(noNode)
	w.delayInput(primary, held)
	must(w.t, w.processes[primary].Process.Signal(syscall.SIGSTOP))
	w.awaitProgress(primary)
	must(w.t, w.processes[primary].Process.Signal(syscall.SIGCONT))
	time.Sleep(rand.N(headStartMax))
	w.release()
}}

var nodeFaults = []fault{
	partition,
	{"cut one link of the primary", func(w *workload, primary int) {
		w.cut(primary, nextNode(primary))
		w.awaitProgress(noNode)
		w.heal()
	}},
	{"pause the primary", func(w *workload, primary int) {
		must(w.t, w.processes[primary].Process.Signal(syscall.SIGSTOP))
		w.awaitProgress(primary)
		must(w.t, w.processes[primary].Process.Signal(syscall.SIGCONT))
	}},
	{"hold the primary's packets", func(w *workload, primary int) {
		w.delayOutput(primary, held)
		w.awaitProgress(primary)
		w.release()
	}},
	{"hold the packets to the primary", func(w *workload, primary int) {
		w.delayInput(primary, held)
		w.awaitProgress(primary)
		w.release()
	}},
	lateAnswers,
	{"kill the primary", func(w *workload, primary int) {
		kill(w.processes[primary])
		w.awaitProgress(primary)
		w.start(primary)
	}},
	{"kill the primary while a replica is behind", func(w *workload, primary int) {
		w.isolate(nextNode(primary))
		w.awaitProgress(nextNode(primary))
		kill(w.processes[primary])
		w.heal()
		w.awaitProgress(primary)
		w.start(primary)
	}},
	{"kill all nodes", func(w *workload, _ int) {
		kill(w.processes[:]...)
		w.startAll()
	}},
	{"kill all nodes and wipe the primary's disk", func(w *workload, primary int) {
		kill(w.processes[:]...)
		must(w.t, os.RemoveAll(w.path(nodeName(primary))))
		w.startAll()
	}},
}

var leaderTransfer = fault{"transfer the leadership", func(w *workload, leader int) {
	w.cli("cluster transfer-leader %s", nodeName(nextNode(leader)))
}}

var handover = fault{"hand the shard over", func(w *workload, _ int) {
	w.cli("cache failover %d", w.targetShard(0).ID)
}}

// Only relayed writes count as progress here, so the test fails if the primary's node alone serves the endpoint.
var relayKill = fault{"kill a relaying node", func(w *workload, primary int) {
	relay := nextNode(primary)
	kill(w.processes[relay])
	w.awaitProgress(primary)
	w.start(relay)
}}

var slotMove = fault{"move a slot", func(w *workload, _ int) { w.moveTargetSlot() }}

var slotMoveAndKill = fault{"move a slot and kill its new primary", func(w *workload, _ int) {
	w.moveTargetSlot()
	primary := w.primary(0)
	kill(w.processes[primary])
	w.awaitProgress(primary)
	w.start(primary)
}}

func (c *cluster) moveTargetSlot() {
	source := c.targetShard(0)
	for _, shard := range c.shards(0) {
		if shard.ID != source.ID {
			c.cli("cache move %d --to %d", targetSlot, shard.ID)
			return
		}
	}
	c.t.Fatal("there is no second shard to move the slot to")
}
