package process

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strconv"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/host/syscalls"
)

// ReportLimits says so in the log if this process may use less than the machine has, or if this build
// is not meant for production.
func ReportLimits(l host.Limits, log *zap.Logger) {
	if syscalls.Portable {
		log.Info("this portable build is meant for development; use the Linux build in production")
	}
	if strconv.IntSize < 64 {
		log.Warn("Pando is not tested on 32-bit systems, and may run out of address space; use a 64-bit system")
	}
	if l.ProcessorsLimited() {
		log.Info(fmt.Sprintf("this process may use %.3g of %d processors", l.Processors, l.Machine), zap.Int("GOMAXPROCS", runtime.GOMAXPROCS(0)))
	}
	if l.MemoryLimited {
		log.Info(fmt.Sprintf("this process may use %d MiB of memory", l.Memory>>20), zap.Int64("GOMEMLIMIT", debug.SetMemoryLimit(-1)))
	}
}
