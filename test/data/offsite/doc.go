// Package offsite tests --backup-url and --restore against a real S3 server, in a network that has
// only loopback. Its benchmarks measure what uploads cost and how long a restore takes:
//
//	go test -tags long -run NONE -bench . -benchtime 1x -timeout 30m ./test/data/offsite
package offsite
