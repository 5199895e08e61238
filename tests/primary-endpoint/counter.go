// Counters with the default settings of go-redis: `counter URL`. README.md has the contract.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

const interval = 5 * time.Millisecond

func count(key string) {
	options, err := redis.ParseURL(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	client := redis.NewClient(options)
	for {
		if value, err := client.Incr(context.Background(), key).Result(); err != nil {
			fmt.Printf("%s %q\n", key, err)
		} else {
			fmt.Println(key, value)
		}
		time.Sleep(interval)
	}
}

func main() {
	for keys := bufio.NewScanner(os.Stdin); keys.Scan(); {
		go count(keys.Text())
	}
}
