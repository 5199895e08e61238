// Package linearizability records what the clients of real servers see under faults, and checks it with Porcupine.
package linearizability

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	// A history needs this many successful operations of each kind, because an empty history is linearizable, too.
	successesMin = 20
	checkTimeout = 2 * time.Minute
)

var (
	errNotLinearizable = errors.New("the history is not linearizable")
	errTooFewSuccesses = errors.New("too few operations succeeded")
)

// An object consists of two registers, so that a partly applied transaction is visible. "" is a missing value.
type registers [2]string

// values maps the indexes of some registers to their values.
type values map[int]string

type outcome int

const (
	// The operation may take effect at any time after its call, or never.
	unknown outcome = iota
	succeeded
	// The server has promised that the operation had no effect.
	rejected
)

// An operation atomically reads some registers, and then writes some if all expected values match.
// No two operations write the same value.
type operation struct {
	kind     string
	object   string
	read     values
	expected values
	written  values
	outcome  outcome
	client   int
	node     int
	called   time.Time
	returned time.Time
}

func (state registers) contains(some values) bool {
	for index, value := range some {
		if state[index] != value {
			return false
		}
	}
	return true
}

func (state registers) with(some values) registers {
	for index, value := range some {
		state[index] = value
	}
	return state
}

var model = porcupine.Model{
	Init: func() any { return registers{} },
	Step: func(before, input, _ any) (bool, any) {
		state := before.(registers)
		op := input.(operation)
		if !state.contains(op.read) {
			return false, state
		}
		if state.contains(op.expected) {
			return true, state.with(op.written)
		}
		return true, state
	},
	Partition: func(history []porcupine.Operation) (parts [][]porcupine.Operation) {
		byObject := map[string][]porcupine.Operation{}
		for _, entry := range history {
			object := entry.Input.(operation).object
			byObject[object] = append(byObject[object], entry)
		}
		for _, part := range byObject {
			parts = append(parts, part)
		}
		return parts
	},
	DescribeOperation: func(input, _ any) string {
		op := input.(operation)
		return fmt.Sprintf("%s %s at %s: read %v, expected %v, wrote %v",
			op.kind, op.object, nodeName(op.node), op.read, op.expected, op.written)
	},
}

// A history collects the operations of concurrent clients.
type history struct {
	mutex      sync.Mutex
	operations []operation
}

func (h *history) add(op operation) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.operations = append(h.operations, op)
}

func (h *history) count(matches func(operation) bool) (count int) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	for _, op := range h.operations {
		if matches(op) {
			count++
		}
	}
	return count
}

// effective returns the operations that must have taken effect.
//
// Each unknown outcome doubles Porcupine's search, so such a write is omitted unless a client has read its value.
// This cannot hide a violation: having no effect is one of the write's legal outcomes.
func (h *history) effective() (entries []porcupine.Operation) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	seen := map[string]bool{}
	for _, op := range h.operations {
		for _, value := range op.read {
			seen[value] = true
		}
	}
	for _, op := range h.operations {
		// Differences use the monotonic clock.
		origin := h.operations[0].called
		entry := porcupine.Operation{
			ClientId: op.client,
			Input:    op,
			Call:     int64(op.called.Sub(origin)),
			Return:   int64(op.returned.Sub(origin)),
		}
		wasRead := false
		for _, value := range op.written {
			wasRead = wasRead || seen[value]
		}
		if op.outcome == succeeded {
			entries = append(entries, entry)
		} else if op.outcome == unknown && wasRead {
			entry.Return = math.MaxInt64
			entries = append(entries, entry)
		}
	}
	return entries
}

// check returns nil if the history is linearizable, and has enough successful operations of each kind.
func (h *history) check(kinds []string) error {
	switch porcupine.CheckOperationsTimeout(model, h.effective(), checkTimeout) {
	case porcupine.Illegal:
		return errNotLinearizable
	case porcupine.Unknown:
		return fmt.Errorf("no verdict from Porcupine after %v", checkTimeout)
	}
	for _, kind := range kinds {
		count := h.count(func(op operation) bool { return op.kind == kind && op.outcome == succeeded })
		if count < successesMin {
			return fmt.Errorf("%w: %d of kind %s, but %d are required", errTooFewSuccesses, count, kind, successesMin)
		}
	}
	return nil
}

// visualize writes a web page that shows where the history stops being linearizable.
func (h *history) visualize(path string) error {
	_, info := porcupine.CheckOperationsVerbose(model, h.effective(), checkTimeout)
	return porcupine.VisualizePath(model, info, path)
}

func (h *history) String() string {
	with := func(wanted outcome) int {
		return h.count(func(op operation) bool { return op.outcome == wanted })
	}
	return fmt.Sprintf("%d succeeded, %d rejected, %d unknown", with(succeeded), with(rejected), with(unknown))
}
