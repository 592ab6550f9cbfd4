// Package bench measures the real binary over real sockets where test/bench/compare, which makes docs/reference/performance.md, does
// not look: passwords, crowds, expiry. Nothing here judges: figures are printed, and a reader compares them.
//
//	go test -run '^$' -bench . -benchtime 1x ./test/bench
//
// If PANDO_BENCH_ETCD names an etcd binary, the benchmarks of large v3 databases, large PUTs and serial stages
// measure that etcd too.
package bench
