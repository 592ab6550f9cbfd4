// Package gray runs the same gray failures on Pando and on etcd 3.4: disks and networks that neither
// work nor fail outright. Each member has a host of its own, and clients always reach it.
//
// The failures are hung, slow and full disks, one-way network cuts, connection resets, links with low
// bandwidth or high latency, broken snapshot transfers, and missed membership changes. Pando has to
// accept writes again, and /health has to report the true state.
//
// Pando has to get through every scenario. etcd runs only in `make bench-gray`, which puts the times
// of both into docs/dev/benchmarks.md. Neither those times nor etcd's failures are part of a verdict.
// The tests have the build tag long.
package gray
