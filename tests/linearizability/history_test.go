package linearizability

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestChecker(t *testing.T) {
	write := func(result outcome) operation {
		return operation{kind: "write", written: values{0: "x", 1: "x"}, outcome: result}
	}
	read := func(first, second string) operation {
		return operation{kind: "read", read: values{0: first, 1: second}, outcome: succeeded}
	}
	mismatch := operation{expected: values{0: "y"}, written: values{0: "x"}, outcome: succeeded}
	for _, test := range []struct {
		name       string
		operations []operation
		kinds      []string
		verdict    error
	}{
		{"visible write", []operation{write(succeeded), read("x", "x")}, nil, nil},
		{"unknown write without effect", []operation{write(unknown), read("", "")}, nil, nil},
		{"unknown write with late effect", []operation{write(unknown), read("", ""), read("x", "x")}, nil, nil},
		{"lost write", []operation{write(succeeded), read("", "")}, nil, errNotLinearizable},
		{"dirty read", []operation{write(unknown), read("x", "x"), read("", "")}, nil, errNotLinearizable},
		{"partial transaction", []operation{write(unknown), read("x", "")}, nil, errNotLinearizable},
		{"rejected write with effect", []operation{write(rejected), read("x", "x")}, nil, errNotLinearizable},
		{"ignored condition", []operation{mismatch, read("x", "")}, nil, errNotLinearizable},
		{"only timeouts", slices.Repeat([]operation{write(unknown)}, 100), []string{"write"}, errTooFewSuccesses},
		{"only reads", slices.Repeat([]operation{read("", "")}, 100), []string{"read", "write"}, errTooFewSuccesses},
	} {
		var sequential history
		for second, op := range test.operations {
			op.called = time.Unix(int64(second), 0)
			op.returned = op.called.Add(time.Millisecond)
			sequential.add(op)
		}
		if verdict := sequential.check(test.kinds); !errors.Is(verdict, test.verdict) {
			t.Errorf("%s: got %v, want %v", test.name, verdict, test.verdict)
		}
	}
}
