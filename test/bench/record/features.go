package record

import "fmt"

// Benchmark is a Go benchmark of this repository that the run takes as a measure. Its values are
// named by the sub-benchmark, a blank and the unit, or by the unit alone.
type Benchmark struct {
	Measure, Package string
	Name             string // may choose sub-benchmarks, after a slash
	Times            int
}

// Benchmarks measure features, on Pando alone.
var Benchmarks = []Benchmark{
	{"failover", "test/cluster/scenario", "LeaderKilled", 10},
	{"start", "test/data/fault", "Start", 10},
	{"tree", "tree", "Memory/directory=1000", 1},
	{"auth", "test/bench", "AuthCost", 20},
	{"audit", "test/bench", "AuditCost", 20},
	{"guessers", "test/bench", "WrongPasswords", 1},
	{"connections", "test/bench", "BesideACrowd", 1},
	{"lists", "test/bench", "LargeValues", 1},
	{"share", "test/data/share", "Begin", 1},
	{"replica", "test/cluster/replicas", "ReplicaCost/writers=64", 5},
	{"ui", "test/program/browser", "FirstView/keys/idle", 1},
}

// Args are the arguments of `go` that run it.
func (b Benchmark) Args() []string {
	return []string{
		"test", "-vet=off", "-tags=long", "-run=^$", "-bench=^Benchmark" + b.Name + "$",
		fmt.Sprintf("-benchtime=%dx", b.Times), "pando/" + b.Package,
	}
}
