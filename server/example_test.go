package server_test

import (
	"context"
	"fmt"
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
	const anyPort = "http://127.0.0.1:0"
	cfg := must(config.Parse([]string{"--data-dir", dir, "--listen-client-urls", anyPort, "--listen-peer-urls", anyPort}))
	ready := make(chan []string, 1)
	running := must(server.Start(cfg, server.Options{Settled: func(urls []string, _ bool) { ready <- urls }}))
	defer running.Close()
	c := must(client.New(client.Config{Endpoints: <-ready, Timeout: time.Minute}))

	answer := must(c.Set(context.Background(), "/hello", "world", client.SetOptions{}))
	fmt.Println(answer.Action, answer.Node.Key, answer.Node.Value)
	// Output: set /hello world
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
