// Package keyspace lets the command-line client work on the keys of either API through one
// interface, Space. Both sides speak in the nodes, events and errors of package client: a v3
// revision is an index, and a missing key is code 100.
//
// The v3 API has no directories. Here the directory /app is the key /app together with the keys that
// begin with /app/, so /apple is not in it. The directory /app/ leaves the key /app out. The
// directory / has all keys, also those that begin with no slash.
//
// The v3 side reads in pages at one revision and writes in batches, so that its memory does not
// grow with the number of keys. The v2 side reads one answer, and holds it unless
// ReadOptions.Spill is set.
//
// The files:
//
//	space.go       the interfaces
//	names.go       how keys lie in directories, and move between them
//	streams.go     sorted streams of nodes: merged, moved, without directories
//	atomic.go      several writes in one transaction, on both sides
//	swap.go        a key and a directory that change places
//	shared.go      shared keys that expire through the other API
//	window.go      how many writes or renewals are under way at a time
//	v2.go          the v2 side
//	v2write.go     its writes, several at a time
//	v2spill.go     its listings in bounded memory
//	v3.go          single keys of the v3 side; v3delete.go removes them, and directories
//	v3read.go      its directories; v3pages.go reads ranges
//	v3past.go      its earlier revisions
//	v3write.go     its batches
//	v3watch.go     its watches
//	v3lease.go     leases for TTLs
package keyspace
