//go:build linux || darwin || freebsd

// Pando serves etcd's v2 HTTP/JSON API: one tree, many trunks.
package main

import (
	_ "embed"
	"os"

	"pando/docs"
	"pando/internal/cli"
	"pando/internal/cli/process"
)

//go:embed CHANGELOG.md
var changelog string

func main() {
	docs.Changelog = changelog
	process.UseZone()
	os.Exit(cli.Main(os.Args))
}
