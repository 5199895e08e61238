package linearizability

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
)

// A partition almost always breaks a control, but a blind write can overwrite the evidence.
const controlPartitionsMax = 10

func TestAuto(t *testing.T) {
	c := startCluster(t, settings{mode: "auto", consistency: "linearizable"})
	expectLinearizable(startWorkload(c, cacheProtocol(c.settings)), handover, slotMove, slotMoveAndKill)
}

func TestSingle(t *testing.T) {
	c := startCluster(t, settings{mode: "single", consistency: "linearizable"})
	expectLinearizable(startWorkload(c, cacheProtocol(c.settings)), handover)
}

func TestPrimaryEndpoint(t *testing.T) {
	c := startCluster(t, settings{mode: "single", consistency: "linearizable", primaryEndpoint: true})
	expectLinearizable(startWorkload(c, cacheProtocol(c.settings)), handover, relayKill)
}

func TestConfigs(t *testing.T) {
	c := startCluster(t, settings{})
	expectLinearizable(startWorkload(c, configProtocol("linearizable")), leaderTransfer)
}

// A partitioned primary acknowledges writes that its successor does not have.
func TestControlDefaultCache(t *testing.T) {
	c := startCluster(t, settings{mode: "auto", consistency: "eventual"})
	expectViolation(startWorkload(c, cacheProtocol(c.settings)))
}

// No acknowledged write is lost, but a reader sees a write that the failover undoes.
func TestControlReplicaAcks(t *testing.T) {
	c := startCluster(t, settings{mode: "auto", consistency: "eventual", acks: "replica"})
	expectViolation(startWorkload(c, cacheProtocol(c.settings)))
}

func TestControlStaleConfigs(t *testing.T) {
	c := startCluster(t, settings{})
	expectViolation(startWorkload(c, configProtocol("stale")))
}

// expectLinearizable injects all node faults and the additional ones, in random order.
func expectLinearizable(w *workload, additional ...fault) {
	// The history is also worth checking if the cluster does not recover.
	defer func() {
		w.stop()
		if err := w.history.check(slices.Concat(w.reads, w.writes)); err != nil {
			w.t.Errorf("%v (%v); see history.html", err, &w.history)
			must(w.t, w.history.visualize(w.path("history.html")))
			return
		}
		w.t.Logf("linearizable: %v", &w.history)
	}()
	faults := slices.Concat(nodeFaults, additional)
	w.awaitProgress(noNode)
	for _, index := range rand.Perm(len(faults)) {
		w.inject(faults[index])
	}
}

func expectViolation(w *workload) {
	defer w.stop()
	w.awaitProgress(noNode)
	for range controlPartitionsMax {
		w.inject(partition)
		// A write in flight is not in the history yet, so a read of its value would look like a violation.
		w.inFlight.Lock()
		verdict := w.history.check(nil)
		w.inFlight.Unlock()
		if errors.Is(verdict, errNotLinearizable) {
			w.t.Logf("not linearizable, as expected: %v", &w.history)
			return
		}
		must(w.t, verdict)
	}
	w.t.Errorf("Porcupine accepts the control, so these tests may miss violations: %v", &w.history)
}
