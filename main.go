// Pando serves etcd's v2 HTTP/JSON API: one tree, many trunks.
package main

import (
	"os"
	_ "time/tzdata" // TZ works in a container without zone files

	"pando/command"
)

func main() { os.Exit(command.Main(os.Args)) }
