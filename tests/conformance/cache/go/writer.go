package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"

	"github.com/redis/go-redis/v9"
)

// write is the writer of ../auto.py. Its contract is in ../../README.md.
func write(authorities *x509.CertPool) error {
	options := redis.ClusterOptions{
		Username:  "nacos",
		Password:  os.Getenv("REDIS_PASSWORD"),
		TLSConfig: &tls.Config{RootCAs: authorities},
	}
	for _, host := range strings.Split(os.Getenv("REDIS_HOSTS"), ",") {
		options.Addrs = append(options.Addrs, host+":"+os.Getenv("REDIS_PORT"))
	}
	client := redis.NewClusterClient(&options)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		key, number, _ := strings.Cut(lines.Text(), " ")
		go func() {
			if err := client.RPush(context.Background(), key, number).Err(); err != nil {
				fmt.Println(number, err)
			} else {
				fmt.Println(number, "ok")
			}
		}()
	}
	return lines.Err()
}
