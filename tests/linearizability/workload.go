package linearizability

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Longest pauses between a client's operations. They leave CPU time for the servers.
	pauseAfterSuccess = 30 * time.Millisecond
	pauseAfterFailure = 400 * time.Millisecond
	// Writers wait for longer than a server holds a reply. Readers give up early, so that a paused
	// primary wakes up to reads that began after its successor's first writes.
	writerTimeout = 15 * time.Second
	readerTimeout = time.Second
	// Number of successful writes to each busy object that counts as progress.
	progressWrites = 20

	// Hash tag and slot of the object that the faults aim at.
	targetTag  = "b"
	targetSlot = 3300

	noNode = -1
)

// The objects that clients use all the time. In auto mode, they start on different shards.
var busyObjects = []string{"a", targetTag}

// A connection runs operations at one server, and never retries them or follows a redirect.
type connection interface {
	// execute runs an operation of op.kind on op.object, and fills in its values and outcome. A write stores
	// `fresh`, and a compare-and-set expects `last`. An error means that the reply breaks the protocol.
	execute(op *operation, fresh string, last registers) error
}

// A protocol describes the clients of the cache or of configs.
type protocol struct {
	// The first kind of each list covers the whole object.
	reads, writes []string
	// connect returns a connection to each server of a node.
	connect func(node int, timeout time.Duration) []connection
}

// A workload has clients at every server, whatever its role, so a deposed primary keeps getting requests.
type workload struct {
	*cluster
	protocol
	history history
	// Each operation holds a read lock until it is in the history.
	inFlight sync.RWMutex
	// Stops the clients, and waits for their last operations.
	stop      func()
	lastValue atomic.Int64
	// Objects that are written once. Unlike busy objects, they reveal the loss of old data.
	idleObjects []string
	// The clients that the test itself uses.
	probes []*client
}

type client struct {
	connection
	id, node int
	// The values that the client has last read or tried to write.
	last registers
}

func startWorkload(c *cluster, p protocol) *workload {
	w := &workload{cluster: c, protocol: p}
	count := 0
	clientPerServer := func(timeout time.Duration) (clients []*client) {
		for node := range nodeCount {
			for _, server := range p.connect(node, timeout) {
				clients = append(clients, &client{connection: server, id: count, node: node})
				count++
			}
		}
		return clients
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	w.stop = func() {
		cancel()
		running.Wait()
	}
	w.probes = clientPerServer(writerTimeout)
	for _, reader := range clientPerServer(readerTimeout) {
		running.Go(func() { w.runClient(ctx, reader, p.reads) })
	}
	for _, writer := range append(clientPerServer(writerTimeout), clientPerServer(writerTimeout)...) {
		running.Go(func() { w.runClient(ctx, writer, p.writes) })
	}
	return w
}

func pick(choices []string) string { return choices[rand.N(len(choices))] }

func (w *workload) runClient(ctx context.Context, c *client, kinds []string) {
	for ctx.Err() == nil {
		object := pick(busyObjects)
		for range 20 {
			if w.record(c, pick(kinds), object) != succeeded {
				time.Sleep(rand.N(pauseAfterFailure))
				break
			}
			time.Sleep(rand.N(pauseAfterSuccess))
		}
	}
}

func (w *workload) record(c *client, kind, object string) outcome {
	w.inFlight.RLock()
	defer w.inFlight.RUnlock()
	op := operation{kind: kind, object: object, client: c.id, node: c.node, called: time.Now()}
	if err := c.execute(&op, fmt.Sprint(w.lastValue.Add(1)), c.last); err != nil {
		w.t.Errorf("%s at %s: %v", kind, nodeName(c.node), err)
	}
	op.returned = time.Now()
	w.history.add(op)
	if op.outcome == succeeded {
		c.last = c.last.with(op.read).with(op.written)
	}
	return op.outcome
}

// awaitProgress waits until each busy object has had new writes at nodes other than the excluded one.
func (w *workload) awaitProgress(excluded int) {
	w.t.Helper()
	since := time.Now()
	for _, object := range busyObjects {
		eventually(w.t, func() error {
			writes := w.history.count(func(op operation) bool {
				isNewWrite := op.outcome == succeeded && len(op.written) > 0 && op.called.After(since)
				return isNewWrite && op.object == object && op.node != excluded
			})
			if writes < progressWrites {
				return fmt.Errorf("%w: %d writes to %s", errTooFewSuccesses, writes, object)
			}
			return nil
		})
	}
}

// probe tries an operation at all servers until it succeeds.
func (w *workload) probe(kind, object string) {
	eventually(w.t, func() error {
		for _, c := range w.probes {
			if w.record(c, kind, object) == succeeded {
				return nil
			}
		}
		return fmt.Errorf("no server accepts %s of %s", kind, object)
	})
}

// inject runs a fault on a healthy cluster, and waits until the cluster has recovered.
func (w *workload) inject(f fault) {
	for _, busy := range busyObjects {
		idle := fmt.Sprintf("%s.%d", busy, len(w.idleObjects))
		w.idleObjects = append(w.idleObjects, idle)
		w.probe(w.writes[0], idle)
	}
	primary := w.primary(0)
	w.t.Logf("%s %s (the primary is %s)", time.Now().UTC().Format(time.TimeOnly), f.name, nodeName(primary))
	f.run(w, primary)
	w.awaitHealthy()
	w.awaitProgress(noNode)
	for _, idle := range w.idleObjects {
		w.probe(w.reads[0], idle)
	}
}
