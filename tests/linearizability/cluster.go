package linearizability

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// Its own transport ignores the environment's proxy settings.
var httpClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 8}}

func apiURL(node int) string { return "http://" + nodeHost(node) + ":8848" }

// A cluster is three Trine processes.
type cluster struct {
	*network
	settings
	processes [nodeCount]*exec.Cmd
}

// settings configure the cache. With an empty mode, there is no cache.
type settings struct {
	mode, consistency, acks string
	// Whether clients use the primary endpoint instead of the stores' own ports.
	primaryEndpoint bool
}

type shard struct {
	ID          int
	Slots       [][2]int
	State       string
	Consistency string
	Primary     struct{ Store string }
	Replicas    []struct {
		Up     bool
		InSync bool `json:"in_sync"`
	}
}

func startCluster(t *testing.T, cache settings) *cluster {
	c := &cluster{network: newNetwork(t), settings: cache}
	must(t, os.WriteFile(c.path("secret"), []byte("the secret of a temporary test cluster"), 0o600))
	c.startAll()
	c.awaitHealthy()
	return c
}

func (c *cluster) start(node int) {
	name := nodeName(node)
	command := []string{
		os.Getenv("TRINE_BIN"), "server", "--name", name, "--advertise", nodeHost(node), "--data", c.path(name),
		"--auth", "off", "--expect", fmt.Sprint(nodeCount), "--cluster-secret-file", c.path("secret"),
	}
	for peer := range nodeCount {
		command = append(command, "--join", nodeHost(peer))
	}
	if c.mode != "" {
		command = append(command, "--cache-cluster", c.mode, "--cache-consistency", c.consistency, "--cache-replicas", "2")
	}
	if c.primaryEndpoint {
		command = append(command, "--listen-redis-primary", fmt.Sprintf("0.0.0.0:%d", primaryEndpointPort))
	}
	if c.acks != "" {
		command = append(command, "--cache-acks", c.acks)
	}
	c.processes[node] = c.spawn(node, name, command...)
}

func (c *cluster) startAll() {
	for node := range nodeCount {
		c.start(node)
	}
}

// cli repeats a command of the CLI until it succeeds.
func (c *cluster) cli(format string, arguments ...any) {
	words := append(strings.Fields(fmt.Sprintf(format, arguments...)), "--server", apiURL(0))
	eventually(c.t, func() error {
		if output, err := exec.Command(os.Getenv("TRINE_BIN"), words...).CombinedOutput(); err != nil {
			return fmt.Errorf("trine %v: %w: %s", words, err, output)
		}
		return nil
	})
}

func getJSON(node int, path string, body any) error {
	response, err := httpClient.Get(apiURL(node) + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s at %s: %s", path, nodeName(node), response.Status)
	}
	return json.NewDecoder(response.Body).Decode(body)
}

// awaitHealthy waits until every node sees three voters, and all shards with their replicas and guarantee.
func (c *cluster) awaitHealthy() {
	for node := range nodeCount {
		c.leader(node)
		if c.mode != "" {
			eventually(c.t, func() error { return c.checkShards(node) })
		}
	}
}

func (c *cluster) checkShards(observer int) error {
	for _, shard := range c.shards(observer) {
		copies := 1
		for _, replica := range shard.Replicas {
			if replica.Up && replica.InSync {
				copies++
			}
		}
		if shard.State != "ok" || shard.Consistency != c.consistency || copies != nodeCount {
			return fmt.Errorf("%s sees an unhealthy shard: %+v", nodeName(observer), shard)
		}
	}
	return nil
}

func (c *cluster) shards(observer int) []shard {
	var body struct{ Shards []shard }
	eventually(c.t, func() error {
		err := getJSON(observer, "/v1/cache/shards", &body)
		if err == nil && len(body.Shards) == 0 {
			return fmt.Errorf("%s knows no shards", nodeName(observer))
		}
		return err
	})
	return body.Shards
}

// targetShard returns the shard that the faults aim at.
func (c *cluster) targetShard(observer int) shard {
	shards := c.shards(observer)
	hasSlot := func(slots [2]int) bool { return slots[0] <= targetSlot && targetSlot <= slots[1] }
	return shards[slices.IndexFunc(shards, func(s shard) bool { return slices.ContainsFunc(s.Slots, hasSlot) })]
}

// primary returns the node of the target shard's primary or, without a cache, the leader.
func (c *cluster) primary(observer int) int {
	if c.mode == "" {
		return c.leader(observer)
	}
	return c.nodeOf(c.targetShard(observer).Primary.Store)
}

// leader waits until all nodes are voters and one of them leads.
func (c *cluster) leader(observer int) int {
	type member struct {
		Node, State, Role string
		Leader            bool
	}
	var name string
	eventually(c.t, func() error {
		var body struct{ Members []member }
		if err := getJSON(observer, "/v1/cluster/members", &body); err != nil {
			return err
		}
		voters := slices.DeleteFunc(body.Members, func(m member) bool { return m.State != "alive" || m.Role != "voter" })
		index := slices.IndexFunc(voters, func(m member) bool { return m.Leader })
		if len(voters) != nodeCount || index < 0 {
			return fmt.Errorf("%s misses a voter or the leader: %+v", nodeName(observer), voters)
		}
		name = voters[index].Node
		return nil
	})
	return c.nodeOf(name)
}

// nodeOf parses the name of a node or a store, such as n2 or n2/1.
func (c *cluster) nodeOf(name string) int {
	var number int
	_, err := fmt.Sscanf(name, "n%d", &number)
	must(c.t, err)
	return number - 1
}
