// rueidis with its default options: it detects the mode of the server, and caches values in the client.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"reflect"
	"time"

	"github.com/redis/rueidis"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	client := must(rueidis.NewClient(rueidis.MustParseURL(os.Getenv("REDIS_URL"))))
	defer client.Close()
	set := func(key, value string) { must(client.Do(ctx, client.B().Set().Key(key).Value(value).Build()).ToString()) }
	set("a", "1")
	set("b", "2")
	if os.Getenv("REDIS_CLUSTER") == "" {
		expect(client.Mode(), rueidis.ClientModeStandalone)
		expect(must(client.Do(ctx, client.B().Mget().Key("a", "b").Build()).AsStrSlice()), []string{"1", "2"})
	} else {
		expect(client.Mode(), rueidis.ClientModeCluster)
		values := must(rueidis.MGet(client, ctx, []string{"a", "b"}))
		a, b := values["a"], values["b"]
		expect([]string{must(a.ToString()), must(b.ToString())}, []string{"1", "2"})
	}

	cached := func() rueidis.RedisResult { return client.DoCache(ctx, client.B().Get().Key("a").Cache(), time.Hour) }
	expect(must(cached().ToString()), "1")
	expect(cached().IsCacheHit(), true)
	set("a", "changed")
	for must(cached().ToString()) != "changed" {
		expect(ctx.Err(), nil)
		time.Sleep(20 * time.Millisecond)
	}
	fmt.Println("passed", rueidis.LibVer)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(found, wanted any) {
	if !reflect.DeepEqual(found, wanted) {
		log.Panicf("found %v, wanted %v", found, wanted)
	}
}
