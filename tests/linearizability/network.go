package linearizability

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	nodeCount    = 3
	waitTimeout  = 3 * time.Minute
	pollInterval = 250 * time.Millisecond
	// Address of the test itself.
	hubHost = "10.0.0.254"
)

func nodeName(node int) string { return fmt.Sprintf("n%d", node+1) }
func nodeHost(node int) string { return fmt.Sprintf("10.0.0.%d", node+1) }
func nextNode(node int) int    { return (node + 1) % nodeCount }
func peersOf(node int) []int   { return []int{nextNode(node), nextNode(nextNode(node))} }

// A network has a namespace for each node. The test reaches all nodes through a bridge, even during a partition.
type network struct {
	t *testing.T
	// Holds logs and data. It remains if the test fails.
	directory string
	router    *router
}

func newNetwork(t *testing.T) *network {
	if os.Getpid() != 1 {
		t.Fatal("this test changes the network: start it with ./run, which isolates it")
	}
	directory, err := os.MkdirTemp("", "linearizability-")
	must(t, err)
	n := &network{t: t, directory: directory}
	n.run("mount -t tmpfs tmpfs /run")
	n.run("ip link set lo up")
	n.run("ip link add name hub address 02:00:00:00:00:01 up type bridge")
	n.run("ip address add %s/24 dev hub", hubHost)
	for node := range nodeCount {
		name := nodeName(node)
		n.run("ip netns add %s", name)
		n.run("ip link add name %s master hub up type veth peer name eth0 netns %s", name, name)
		n.run("ip -n %s address add %s/24 dev eth0", name, nodeHost(node))
		n.run("ip -n %s link set eth0 up", name)
		n.run("ip -n %s link set lo up", name)
	}
	t.Cleanup(n.remove)
	n.startRouter()
	return n
}

func (n *network) remove() {
	for node := range nodeCount {
		n.run("ip link delete %s", nodeName(node))
		n.run("ip netns delete %s", nodeName(node))
	}
	n.run("ip link delete hub")
	if n.t.Failed() {
		n.t.Logf("logs and data are in %s", n.directory)
	} else {
		must(n.t, os.RemoveAll(n.directory))
	}
}

func (n *network) run(format string, arguments ...any) {
	words := strings.Fields(fmt.Sprintf(format, arguments...))
	if output, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %v: %s", words, err, output)
	}
}

func (n *network) path(name string) string { return filepath.Join(n.directory, name) }

// spawn starts a process on a node, and appends its output to the files NAME.out and NAME.log.
func (n *network) spawn(node int, name string, command ...string) *exec.Cmd {
	open := func(suffix string) *os.File {
		file, err := os.OpenFile(n.path(name+suffix), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		must(n.t, err)
		n.t.Cleanup(func() { file.Close() })
		return file
	}
	process := exec.Command("ip", append([]string{"netns", "exec", nodeName(node)}, command...)...)
	process.Stdout = open(".out")
	process.Stderr = open(".log")
	must(n.t, process.Start())
	n.t.Cleanup(func() { kill(process) })
	return process
}

// kill ends the processes at the same time. They may have ended already.
func kill(processes ...*exec.Cmd) {
	for _, process := range processes {
		_ = process.Process.Kill()
	}
	for _, process := range processes {
		_ = process.Wait()
	}
}

// cut drops all packets between a node and its peers. All links fail at once: otherwise, the
// writes that wait for the first peer would still reach the second, and survive the failover.
func (n *network) cut(node int, peers ...int) {
	var hosts []string
	for _, peer := range peers {
		hosts = append(hosts, nodeHost(peer))
	}
	for _, direction := range []string{"OUTPUT --destination", "INPUT --source"} {
		n.run("ip netns exec %s iptables --append %s %s --jump DROP", nodeName(node), direction, strings.Join(hosts, ","))
	}
}

func (n *network) isolate(node int) {
	n.cut(node, peersOf(node)...)
}

func (n *network) heal() {
	for node := range nodeCount {
		n.run("ip netns exec %s iptables --flush", nodeName(node))
	}
}

// eventually repeats an attempt until it succeeds, or fails the test with its last error.
func eventually(t *testing.T, attempt func() error) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for err := attempt(); err != nil; err = attempt() {
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", waitTimeout, err)
		}
		time.Sleep(pollInterval)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
