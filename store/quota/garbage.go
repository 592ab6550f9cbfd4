package quota

import (
	"runtime/debug"
	"runtime/metrics"

	"pando/internal/host"
)

// collectEvery is how many bytes of work share one collection. In a very small container the live data
// alone can exceed the limit, and a collection for each write would take most of the CPU time.
const collectEvery = 512 << 10

// AwaitCollection collects the garbage if the process is about to outgrow its machine, and otherwise
// returns at once. Work that copies so many bytes several times calls it first.
//
// Go slows such work down to stay below its memory limit, but gives up when collecting takes half of
// the CPU time. Beside many small keys, a few writers of large values get there.
func (a *Account) AwaitCollection(bytes int) {
	if !a.outgrown() {
		return
	}
	a.collecting.Lock()
	defer a.collecting.Unlock()
	a.uncollected += bytes
	if a.uncollected < collectEvery {
		return
	}
	a.uncollected = 0
	if a.outgrown() { // an earlier caller may have collected meanwhile
		debug.FreeOSMemory()
	}
}

// outgrown reports whether the process exceeds its memory limit. A limit far below the machine's memory
// is only the operator's wish, and is not worth a wait.
func (a *Account) outgrown() bool {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	held := int64(s[0].Value.Uint64() - s[1].Value.Uint64())
	return held > max(int64(host.ProcessMemoryLimit()), a.memory/8*7)
}
