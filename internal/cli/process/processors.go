package process

import (
	"math"
	"os"
	"runtime"

	"pando/internal/host"
)

// ownThread is the number of processors from which on Go's garbage collector has one for itself. With fewer it takes turns
// with the requests on all of them, and each turn may take tens of milliseconds, in which a request waits for its processor.
const ownThread = 4

// roomy is the memory from which on there can be a heap whose collection takes that long.
const roomy = 512 << 20

// SeparateCollector pretends that there are as many processors as ownThread, and leaves it to the kernel, which changes
// threads every few milliseconds, to share out those that there are. A GOMAXPROCS in the environment holds. A process that may
// use only a part of the machine gets fewer threads: with more it would use up its share of a period early, and stand still for
// the rest of it.
func SeparateCollector(l host.Limits) {
	if n := threads(l); os.Getenv("GOMAXPROCS") == "" && n != runtime.GOMAXPROCS(0) {
		runtime.GOMAXPROCS(n)
	}
}

// threads is how many threads run Go's code at a time: two at least, because with one alone all waits while the collector works.
func threads(l host.Limits) int {
	if !l.ProcessorsLimited() && (l.Memory == 0 || l.Memory >= roomy) {
		return max(ownThread, l.Machine)
	}
	return max(2, int(math.Ceil(l.Processors)))
}
