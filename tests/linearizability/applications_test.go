package linearizability

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// An application produces locks or jobs, and verifies later that they exist. The README has the contract.
type application struct {
	name    string
	command []string
	// Whether it must lose something on stock Redis, which shows that the scenario can detect a loss.
	isControl bool
}

var applications = []application{
	{"redisson", []string{"../conformance/cache/java/run", "--locks", "checked"}, false},
	{"redisson-unchecked", []string{"../conformance/cache/java/run", "--locks", "unchecked"}, true},
	{"bullmq", []string{"../conformance/cache/apps/node/run", "partitioned-jobs"}, true},
}

// A deployment is a cluster of Trine or of Redis.
type deployment interface {
	primary(observer int) int
	awaitHealthy()
}

func TestApplications(t *testing.T) {
	for _, mode := range []string{"single", "auto"} {
		t.Run(mode, func(t *testing.T) {
			c := startCluster(t, settings{mode: mode, consistency: "linearizable"})
			configureApplications(t, mode, redisPort)
			produceAcrossPartition(c.network, c)
			for _, app := range applications {
				if lost := app.verify(c.network); len(lost) > 0 {
					t.Errorf("%s has lost %v", app.name, lost)
				}
			}
		})
	}
	t.Run("redis", func(t *testing.T) {
		r := startStockRedis(t)
		configureApplications(t, "single", sentinelPort)
		produceAcrossPartition(r.network, r)
		for _, app := range applications {
			if lost := app.verify(r.network); app.isControl && len(lost) == 0 {
				t.Errorf("%s has lost nothing on Redis, so the scenario is too weak", app.name)
			}
		}
	})
}

func configureApplications(t *testing.T, mode string, port int) {
	var addresses []string
	for node := range nodeCount {
		addresses = append(addresses, fmt.Sprintf("%s:%d", nodeHost(node), port))
	}
	t.Setenv("REDIS_ADDRESSES", strings.Join(addresses, ","))
	t.Setenv("REDIS_MODE", mode)
	t.Setenv("REDIS_TAG", targetTag)
}

// produceAcrossPartition runs the producers on the primary's node, so that they end up on its side of the partition.
func produceAcrossPartition(n *network, servers deployment) {
	primary := servers.primary(0)
	var producers []*exec.Cmd
	for _, app := range applications {
		producers = append(producers, n.spawn(primary, app.name, append(app.command, "produce")...))
		app.awaitProgress(n)
	}
	if servers.primary(0) != primary {
		n.t.Fatal("the primary has changed before the partition")
	}
	n.isolate(primary)
	eventually(n.t, func() error {
		if servers.primary(nextNode(primary)) == primary {
			return fmt.Errorf("%s is still the primary", nodeName(primary))
		}
		return nil
	})
	n.heal()
	servers.awaitHealthy()
	for _, app := range applications {
		app.awaitProgress(n)
	}
	kill(producers...)
}

func (app application) accepted(n *network) []string {
	output, err := os.ReadFile(n.path(app.name + ".out"))
	must(n.t, err)
	return strings.Fields(string(output))
}

func (app application) awaitProgress(n *network) {
	before := len(app.accepted(n))
	eventually(n.t, func() error {
		if count := len(app.accepted(n)) - before; count < progressWrites {
			return fmt.Errorf("%w: %d of %s", errTooFewSuccesses, count, app.name)
		}
		return nil
	})
}

// verify returns the accepted locks that a second client can take, or the accepted jobs that no worker gets.
func (app application) verify(n *network) []string {
	const canary = "never-produced"
	accepted := app.accepted(n)
	ctx, cancel := context.WithTimeout(n.t.Context(), waitTimeout)
	defer cancel()
	verifier := exec.CommandContext(ctx, app.command[0], append(app.command[1:], "verify")...)
	verifier.Stdin = strings.NewReader(strings.Join(append(accepted, canary), "\n"))
	verifier.Stderr = os.Stderr
	output, err := verifier.Output()
	must(n.t, err)
	lost := strings.Fields(string(output))
	if !slices.Contains(lost, canary) {
		n.t.Fatalf("%s does not notice a missing ID", app.name)
	}
	lost = slices.DeleteFunc(lost, func(id string) bool { return id == canary })
	n.t.Logf("%s: %d accepted, %d lost", app.name, len(accepted), len(lost))
	return lost
}
