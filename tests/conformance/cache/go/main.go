// go-redis: RESP2, RESP3, TLS, and as a client of a cluster.
//
// The contract (environment, steps, output) is in ../README.md.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// Longest time for one step.
const stepTime = 30 * time.Second

var steps = []struct {
	name string
	run  func(context.Context, redis.UniversalClient) error
}{
	{"values", values},
	{"collections", collections},
	{"expiry", expiry},
	{"pipeline", pipeline},
	{"scan", scan},
	{"transaction", transaction},
	{"subscribe", subscribe},
	{"wait", wait},
	{"script", script},
	{"restart", restart},
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	authority, err := os.ReadFile(os.Getenv("REDIS_CA"))
	if err != nil {
		return err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(authority)
	if len(os.Args) > 1 && os.Args[1] == "--write" {
		return write(pool)
	}
	address := "127.0.0.1:" + os.Getenv("REDIS_PORT")
	connections := []struct {
		name    string
		options redis.UniversalOptions
	}{
		{"resp2", redis.UniversalOptions{Protocol: 2}},
		{"resp3", redis.UniversalOptions{Protocol: 3}},
		{"tls", redis.UniversalOptions{Protocol: 3, TLSConfig: &tls.Config{RootCAs: pool}}},
		{"cluster", redis.UniversalOptions{Protocol: 3, IsClusterMode: true}},
	}
	failed := 0
	for _, connection := range connections {
		if connection.options.IsClusterMode != (os.Getenv("REDIS_MODE") == "auto") {
			continue
		}
		options := connection.options
		options.Addrs, options.Username = []string{address}, "nacos"
		failed += report(connection.name, "login", login(options))
		options.Password = os.Getenv("REDIS_PASSWORD")
		client := redis.NewUniversalClient(&options)
		for _, step := range steps {
			ctx, cancel := context.WithTimeout(context.Background(), stepTime)
			failed += report(connection.name, step.name, step.run(ctx, client))
			cancel()
		}
		client.Close()
	}
	if failed > 0 {
		return fmt.Errorf("%d steps failed", failed)
	}
	return nil
}

// report prints the line of a step, and returns 1 if it failed.
func report(connection, step string, err error) int {
	line := fmt.Sprintf("step go-redis %s %s %s", redis.Version(), connection, step)
	if err == nil {
		fmt.Println(line, "ok")
		return 0
	}
	fmt.Println(line, "fail", strings.Join(strings.Fields(err.Error()), " "))
	return 1
}

// want compares a reply, which may be an error.
func want[T comparable](wanted T, found T, err error) error {
	if err != nil {
		return err
	}
	if found != wanted {
		return fmt.Errorf("found %v, wanted %v", found, wanted)
	}
	return nil
}

// until repeats a check until it succeeds or the time is over.
func until(ctx context.Context, check func() error) error {
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("at last: %w", err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}
