package host

import (
	"time"

	"pando/internal/host/syscalls"
)

// timerSlack is how late the kernel may wake a thread that sleeps. Its default is 50 µs.
const timerSlack = time.Millisecond

// RelaxTimers sets timerSlack for the whole process. Go's runtime takes naps of 20 µs while a system
// call is under way, and so wakes up many times during each sync of the log.
//
// In a build with cgo it does nothing, which costs only CPU time.
func RelaxTimers() { syscalls.SetTimerSlack(timerSlack) }
