package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func login(options redis.UniversalOptions) error {
	options.Password = "wrong"
	client := redis.NewUniversalClient(&options)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), stepTime)
	defer cancel()
	if err := client.Get(ctx, "a").Err(); err == nil || !strings.Contains(err.Error(), "WRONGPASS") {
		return fmt.Errorf("a wrong password was answered with: %v", err)
	}
	return nil
}

func values(ctx context.Context, client redis.UniversalClient) error {
	large := strings.Repeat("0123456789abcdef", 1<<16)
	ttl := client.Set(ctx, "{v}greeting", "hello", 100*time.Second)
	again, againErr := client.SetNX(ctx, "{v}greeting", "no", 0).Result()
	greeting, greetingErr := client.Get(ctx, "{v}greeting").Result()
	count, countErr := client.IncrBy(ctx, "{v}counter", 5).Result()
	stored := client.Set(ctx, "{v}large", large, 0)
	read, readErr := client.Get(ctx, "{v}large").Result()
	_, absent := client.Get(ctx, "{v}absent").Result()
	if !errors.Is(absent, redis.Nil) {
		return fmt.Errorf("an absent key was answered with: %v", absent)
	}
	return errors.Join(ttl.Err(), want(false, again, againErr), want("hello", greeting, greetingErr), want(5, count, countErr),
		stored.Err(), want(true, read == large, readErr))
}

func collections(ctx context.Context, client redis.UniversalClient) error {
	created := client.HSet(ctx, "{c}session", "user", "bob", "visits", 1)
	visits, visitsErr := client.HIncrBy(ctx, "{c}session", "visits", 2).Result()
	session, sessionErr := client.HGetAll(ctx, "{c}session").Result()
	pushed, pushedErr := client.RPush(ctx, "{c}jobs", "a", "b", "c").Result()
	jobs, jobsErr := client.LRange(ctx, "{c}jobs", 0, -1).Result()
	added, addedErr := client.SAdd(ctx, "{c}tags", "x", "y", "x").Result()
	scored := client.ZAdd(ctx, "{c}scores", redis.Z{Score: 3, Member: "ann"}, redis.Z{Score: 1.5, Member: "bob"})
	scores, scoresErr := client.ZRangeWithScores(ctx, "{c}scores", 0, -1).Result()
	same := reflect.DeepEqual(session, map[string]string{"user": "bob", "visits": "3"}) &&
		reflect.DeepEqual(jobs, []string{"a", "b", "c"}) &&
		reflect.DeepEqual(scores, []redis.Z{{Score: 1.5, Member: "bob"}, {Score: 3, Member: "ann"}})
	return errors.Join(created.Err(), want(3, visits, visitsErr), sessionErr, want(3, pushed, pushedErr), jobsErr,
		want(2, added, addedErr), scored.Err(), scoresErr, want(true, same, nil))
}

func expiry(ctx context.Context, client redis.UniversalClient) error {
	if err := client.Set(ctx, "brief", "1", 50*time.Millisecond).Err(); err != nil {
		return err
	}
	return until(ctx, func() error {
		count, err := client.Exists(ctx, "brief").Result()
		return want(0, count, err)
	})
}

func pipeline(ctx context.Context, client redis.UniversalClient) error {
	replies, err := client.Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for number := range 1000 {
			pipe.Set(ctx, fmt.Sprintf("key:%d", number), number, 0)
			pipe.Get(ctx, fmt.Sprintf("key:%d", number))
		}
		return nil
	})
	if err != nil {
		return err
	}
	for number := range 1000 {
		found, err := replies[2*number+1].(*redis.StringCmd).Int()
		if err := want(number, found, err); err != nil {
			return err
		}
	}
	return nil
}

// scan finds the keys of pipeline.
func scan(ctx context.Context, client redis.UniversalClient) error {
	found := map[string]bool{}
	keys := client.Scan(ctx, 0, "key:*", 100).Iterator()
	for keys.Next(ctx) {
		found[keys.Val()] = true
	}
	return want(1000, len(found), keys.Err())
}

func transaction(ctx context.Context, client redis.UniversalClient) error {
	var count *redis.IntCmd
	_, err := client.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
		pipe.Set(ctx, "{t}a", 1, 0)
		count = pipe.Incr(ctx, "{t}a")
		return nil
	})
	if err := want(2, count.Val(), err); err != nil {
		return err
	}
	err = client.Watch(ctx, func(tx *redis.Tx) error {
		if err := client.Set(ctx, "{t}a", "changed", 0).Err(); err != nil {
			return err
		}
		_, err := tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
			return pipe.Set(ctx, "{t}a", "lost", 0).Err()
		})
		return err
	}, "{t}a")
	if !errors.Is(err, redis.TxFailedErr) {
		return fmt.Errorf("the change of a watched key was answered with: %v", err)
	}
	value, err := client.Get(ctx, "{t}a").Result()
	return want("changed", value, err)
}

func subscribe(ctx context.Context, client redis.UniversalClient) error {
	subscriber := client.PSubscribe(ctx, "news.*")
	defer subscriber.Close()
	if _, err := subscriber.Receive(ctx); err != nil {
		return err
	}
	if err := client.Publish(ctx, "news.today", "hello").Err(); err != nil {
		return err
	}
	message, err := subscriber.ReceiveMessage(ctx)
	if err != nil {
		return err
	}
	return want("news.today hello", message.Channel+" "+message.Payload, nil)
}

func wait(ctx context.Context, client redis.UniversalClient) error {
	pushed := make(chan error, 1)
	go func() {
		time.Sleep(100 * time.Millisecond)
		pushed <- client.LPush(ctx, "queue", "job").Err()
	}()
	popped, err := client.BLPop(ctx, 10*time.Second, "queue").Result()
	if err := errors.Join(err, <-pushed); err != nil {
		return err
	}
	if err := want("queue job", strings.Join(popped, " "), nil); err != nil {
		return err
	}
	if _, err = client.BLPop(ctx, time.Second, "queue").Result(); !errors.Is(err, redis.Nil) {
		return fmt.Errorf("the end of the timeout was answered with: %v", err)
	}
	return nil
}

func script(ctx context.Context, client redis.UniversalClient) error {
	add := redis.NewScript("return redis.call('INCRBY', KEYS[1], ARGV[1])")
	first, firstErr := add.Run(ctx, client, []string{"sum"}, 5).Int()
	second, secondErr := add.Run(ctx, client, []string{"sum"}, 2).Int()
	return errors.Join(want(5, first, firstErr), want(7, second, secondErr))
}

func restart(ctx context.Context, client redis.UniversalClient) error {
	subscriber := client.Subscribe(ctx, "after")
	defer subscriber.Close()
	if _, err := subscriber.Receive(ctx); err != nil {
		return err
	}
	messages := subscriber.Channel()
	if output, err := exec.CommandContext(ctx, "sh", "-c", os.Getenv("REDIS_RESTART")).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, output)
	}
	// The subscription is back as soon as a message arrives.
	return until(ctx, func() error {
		if err := client.Publish(ctx, "after", "back").Err(); err != nil {
			return err
		}
		select {
		case message := <-messages:
			return want("back", message.Payload, nil)
		case <-time.After(100 * time.Millisecond):
			return errors.New("no message yet")
		}
	})
}
