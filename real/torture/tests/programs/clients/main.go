// A test program that uses go-redis. Arguments: single or cluster, and the servers' addresses.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"reflect"

	"github.com/redis/go-redis/v9"
)

func expect(found, expected any) {
	if !reflect.DeepEqual(found, expected) {
		panic(fmt.Sprintf("%#v is not %#v", found, expected))
	}
}

func main() {
	mode, addresses, ctx := os.Args[1], os.Args[2:], context.Background()
	var client redis.UniversalClient
	if mode == "single" {
		client = redis.NewClient(&redis.Options{Addr: addresses[0], MaxRetries: 10})
	} else {
		// ReadOnly sends reads to followers too.
		client = redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses, ReadOnly: true, MaxRedirects: 10})
	}
	key, other := "{go-redis-"+mode+"}key", "{go-redis-"+mode+"}other"
	expect(client.Set(ctx, key, "1", 0).Val(), "OK")
	expect(client.SetNX(ctx, key, "2", 0).Val(), false)
	expect(client.IncrBy(ctx, key, 41).Val(), int64(42))
	for range 10 {
		expect(client.MGet(ctx, key, other).Val(), []any{"42", nil})
	}
	var value *redis.StringCmd
	_, err := client.TxPipelined(ctx, func(commands redis.Pipeliner) error {
		commands.Set(ctx, key, "a", 0)
		commands.Append(ctx, key, "b")
		value = commands.Get(ctx, key)
		return nil
	})
	expect(err, nil)
	expect(value.Val(), "ab")
	expect(client.Del(ctx, key, other).Val(), int64(1))

	go func() {
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	for count := 0; ; count++ {
		if err := client.Append(ctx, "list-go-redis-"+mode, fmt.Sprint(count, ",")).Err(); err != nil {
			fmt.Printf("? %d: %v\n", count, err)
		} else {
			fmt.Println(count)
		}
	}
}
