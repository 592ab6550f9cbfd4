// Package offsite tests --backup-url and --restore against a real S3 server, in a network that has
// only loopback. Its benchmarks measure what uploads cost and how long a restore takes:
//
//	go test -tags long -run NONE -bench . -benchtime 1x -timeout 30m ./test/data/offsite
//
// The tests restore after the loss of all disks, restore to a chosen time, and rehearse a restore
// beside a running cluster. They also use an S3 server that fails or alters objects. They check that
// no second or empty cluster is started by mistake. Package bucket says how to choose another S3 server.
package offsite
