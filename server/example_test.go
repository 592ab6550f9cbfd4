package server_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"time"

	"pando/client"
	"pando/config"
	"pando/server"
)

// A test runs a server of both APIs in its own process.
func ExampleStart() {
	dir := must(os.MkdirTemp("", "pando"))
	defer os.RemoveAll(dir)
	endpoint := freeURL()
	cfg := must(config.Parse([]string{"--data-dir", dir, "--listen-client-urls", endpoint, "--listen-peer-urls", freeURL()}))
	running := must(server.Start(cfg, server.Options{}))
	defer running.Close()

	// Requests wait until the server is ready.
	c := must(client.New(client.Config{Endpoints: []string{endpoint}, Timeout: time.Minute}))
	answer := must(c.Set(context.Background(), "/hello", "world", client.SetOptions{}))
	fmt.Println(answer.Action, answer.Node.Key, answer.Node.Value)
	// Output: set /hello world
}

// freeURL finds a port. The server cannot take port 0, because it tells clients its URLs. The address
// is one from which no outgoing connection takes the port meanwhile.
func freeURL() string {
	l := must(net.Listen("tcp", fmt.Sprintf("127.77.%d.%d:0", rand.N(256), 1+rand.N(254))))
	defer l.Close()
	return "http://" + l.Addr().String()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
