// Command failover makes one request through etcd's Go client, which knows all members and chooses by chance.
//
//	failover write|read|watch KEY INDEX CA-FILE URL...
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"go.etcd.io/etcd/client/v2"
)

func main() {
	response, err := request(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5:])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(response.Node.Value)
}

func request(operation, key, index, caFile string, urls []string) (*client.Response, error) {
	if err := os.Setenv("SSL_CERT_FILE", caFile); err != nil {
		return nil, err
	}
	c, err := client.New(client.Config{Endpoints: urls})
	if err != nil {
		return nil, err
	}
	ctx, keys := context.Background(), client.NewKeysAPI(c)
	switch operation {
	case "write":
		return keys.Set(ctx, key, "v", nil)
	case "read":
		return keys.Get(ctx, key, nil)
	}
	at, err := strconv.ParseUint(index, 10, 64)
	if err != nil {
		return nil, err
	}
	return keys.Watcher(key, &client.WatcherOptions{AfterIndex: at - 1}).Next(ctx)
}
