// Package gray runs the same gray failures on Pando and on etcd 3.4: disks and networks that neither
// work nor fail outright. Each member has a host of its own, and clients always reach it.
//
// Pando has to get through every scenario. What etcd does is only recorded, so its bad luck fails no
// test. Times are no part of a verdict either: `make bench-gray` puts them into docs/performance.md.
// The tests have the build tag long.
package gray
