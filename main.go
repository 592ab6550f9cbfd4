//go:build linux || darwin || freebsd

// Pando serves etcd's v2 HTTP/JSON API: one tree, many trunks.
package main

import (
	"os"

	"pando/command"
	"pando/process"
)

func main() {
	process.UseZone()
	os.Exit(command.Main(os.Args))
}
