package linearizability

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	redisPort           = 6379
	primaryEndpointPort = 6380
)

const compareAndSetScript = `
local old = redis.call('MGET', KEYS[1], KEYS[2])
if (old[1] or '') == ARGV[1] then
  redis.call('SET', KEYS[1], ARGV[2])
  redis.call('SET', KEYS[2], ARGV[2])
end
return old`

// The errors that promise that a command did not run.
var rejections = []string{"MOVED", "TRYAGAIN", "CLUSTERDOWN", "READONLY", "MASTERDOWN", "NOREPLICAS", "LOADING", "EXECABORT"}

// The errors that send a client to another server. The primary endpoint never returns them.
var redirects = []string{"MOVED", "READONLY"}

var errWatchFailed = errors.New("a watched key has changed")

func cacheProtocol(cache settings) protocol {
	ports := []int{redisPort}
	if cache.primaryEndpoint {
		ports = []int{primaryEndpointPort}
	} else if cache.mode == "auto" {
		ports = append(ports, redisPort+1)
	}
	return protocol{
		reads:  []string{"MGET", "GET"},
		writes: []string{"MULTI", "SET", "GETSET", "WATCH", "EVAL"},
		connect: func(node int, timeout time.Duration) (stores []connection) {
			for _, port := range ports {
				stores = append(stores, &cacheConnection{node: node, port: port, timeout: timeout, cache: cache})
			}
			return stores
		},
	}
}

func dialRedis(node, port int, timeout time.Duration) (redis.Conn, error) {
	address := net.JoinHostPort(nodeHost(node), fmt.Sprint(port))
	return redis.Dial("tcp", address, redis.DialConnectTimeout(timeout), redis.DialReadTimeout(timeout))
}

type cacheConnection struct {
	redis.Conn
	node, port int
	timeout    time.Duration
	cache      settings
}

// key names a register. Without shards, an object's two keys are in different hash slots.
func (c *cacheConnection) key(object string, index int) string {
	if c.cache.mode == "auto" {
		tag, _, _ := strings.Cut(object, ".")
		return fmt.Sprintf("{%s}%s:%d", tag, object, index)
	}
	return fmt.Sprintf("%s:%d", object, index)
}

func (c *cacheConnection) execute(op *operation, fresh string, last registers) (err error) {
	if c.Conn == nil || c.Err() != nil {
		if c.Conn, err = dialRedis(c.node, c.port, c.timeout); err != nil {
			op.outcome = rejected
			return nil
		}
	}
	read, err := c.send(op, fresh, last)
	if err == nil {
		op.outcome = succeeded
		op.read = read
		return nil
	}
	code, _, _ := strings.Cut(err.Error(), " ")
	_, isNetworkError := errors.AsType[net.Error](err)
	switch {
	case c.cache.primaryEndpoint && slices.Contains(redirects, code):
		op.outcome = rejected
		return err
	case slices.Contains(rejections, code) || errors.Is(err, errWatchFailed):
		op.outcome = rejected
	case isNetworkError || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		op.outcome = unknown
	default:
		return err
	}
	return nil
}

// send notes what the operation writes, and returns what it has read.
func (c *cacheConnection) send(op *operation, fresh string, last registers) (values, error) {
	keys := [2]string{c.key(op.object, 0), c.key(op.object, 1)}
	index := rand.N(len(keys))
	one := func(reply any, err error) (values, error) {
		value, err := redis.String(reply, err)
		if errors.Is(err, redis.ErrNil) {
			return values{index: ""}, nil
		}
		return values{index: value}, err
	}
	switch op.kind {
	case "GET":
		return one(c.Do("GET", keys[index]))
	case "MGET":
		return both(c.Do("MGET", keys[0], keys[1]))
	case "SET":
		op.written = values{index: fresh}
		_, err := c.Do("SET", keys[index], fresh)
		return nil, err
	case "GETSET":
		op.written = values{index: fresh}
		return one(c.Do("GETSET", keys[index], fresh))
	case "MULTI":
		op.written = values{0: fresh, 1: fresh}
		return c.swapInTransaction(keys, fresh)
	case "WATCH":
		op.written = values{0: fresh, 1: fresh}
		return c.swapIfUnchanged(keys, fresh)
	case "EVAL":
		op.expected = values{0: last[0]}
		op.written = values{0: fresh, 1: fresh}
		return both(c.Do("EVAL", compareAndSetScript, len(keys), keys[0], keys[1], last[0], fresh))
	}
	panic("unknown kind " + op.kind)
}

func (c *cacheConnection) swapInTransaction(keys [2]string, fresh string) (values, error) {
	if err := errors.Join(c.Send("MULTI"), c.Send("GETSET", keys[0], fresh), c.Send("GETSET", keys[1], fresh)); err != nil {
		return nil, err
	}
	reply, err := c.Do("EXEC")
	if reply == nil && err == nil {
		return nil, errWatchFailed
	}
	return both(reply, err)
}

// swapIfUnchanged returns the values from before the transaction. If WATCH works, they are the ones that it replaced.
func (c *cacheConnection) swapIfUnchanged(keys [2]string, fresh string) (values, error) {
	if _, err := c.Do("WATCH", keys[0], keys[1]); err != nil {
		return nil, err
	}
	read, err := both(c.Do("MGET", keys[0], keys[1]))
	if err != nil {
		return nil, err
	}
	_, err = c.swapInTransaction(keys, fresh)
	return read, err
}

// both parses a reply with the values of both registers.
func both(reply any, err error) (values, error) {
	read, err := redis.Strings(reply, err)
	if err != nil {
		return nil, err
	}
	if len(read) != len(registers{}) {
		return nil, fmt.Errorf("expected two values, got %q", read)
	}
	return values{0: read[0], 1: read[1]}, nil
}
