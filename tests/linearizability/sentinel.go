package linearizability

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
)

const sentinelPort = 26379

// stockRedis is a primary and two replicas that fsync every write, with a sentinel on each node.
type stockRedis struct{ *network }

func startStockRedis(t *testing.T) stockRedis {
	r := stockRedis{newNetwork(t)}
	start := func(node int, role, config string, flags ...string) {
		name := role + "-" + nodeName(node)
		file := r.path(name + "/redis.conf")
		must(t, os.Mkdir(r.path(name), 0o700))
		must(t, os.WriteFile(file, fmt.Appendf(nil, "dir %s\nprotected-mode no\n%s", r.path(name), config), 0o600))
		r.spawn(node, name, append([]string{"redis-server", file}, flags...)...)
	}
	primary := fmt.Sprintf("%s %d", nodeHost(0), redisPort)
	for node := range nodeCount {
		config := "appendonly yes\nappendfsync always\n"
		if node > 0 {
			config += "replicaof " + primary
		}
		start(node, "server", config)
		start(node, "sentinel", "sentinel monitor default "+primary+" 2\n"+
			"sentinel down-after-milliseconds default 3000\n"+
			"sentinel failover-timeout default 10000\n", "--sentinel")
	}
	r.awaitHealthy()
	return r
}

// awaitInfo returns a server's INFO once it contains the text this many times.
func (r stockRedis) awaitInfo(node, port int, text string, count int) (info string) {
	eventually(r.t, func() error {
		server, err := dialRedis(node, port, writerTimeout)
		if err != nil {
			return err
		}
		defer server.Close()
		info, err = redis.String(server.Do("INFO"))
		if err == nil && strings.Count(info, text) != count {
			return fmt.Errorf("expected %q %d times in %s", text, count, info)
		}
		return err
	})
	return info
}

func (r stockRedis) primary(observer int) int {
	info := r.awaitInfo(observer, sentinelPort, "slaves=2,sentinels=3", 1)
	for node := range nodeCount {
		if strings.Contains(info, "address="+nodeHost(node)) {
			return node
		}
	}
	r.t.Fatalf("no primary in %s", info)
	return noNode
}

func (r stockRedis) awaitHealthy() {
	eventually(r.t, func() error {
		for node := range nodeCount {
			if r.primary(node) != r.primary(nextNode(node)) {
				return fmt.Errorf("the sentinel of %s disagrees about the primary", nodeName(node))
			}
		}
		return nil
	})
	r.awaitInfo(r.primary(0), redisPort, "state=online", nodeCount-1)
}
