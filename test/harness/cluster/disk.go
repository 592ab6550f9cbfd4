package cluster

import (
	"fmt"
	"os/exec"
	"time"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// DelaySyncs holds up each sync of the member's process, until heal is called. Unlike Suffer, it
// works with every program.
func (m *Member) DelaySyncs(d time.Duration) (heal func()) {
	t := m.cluster.t
	need.Test(t, need.Root(), need.Program("strace"))
	tracer := server.LaunchCommand(t, "strace on "+m.Name, exec.Command("strace",
		"-f", "-o", "/dev/null", "-p", fmt.Sprint(m.process.PID()), "-e", "trace=fdatasync,fsync",
		"-e", fmt.Sprintf("inject=fdatasync,fsync:delay_enter=%dms", d.Milliseconds())))
	tracer.AwaitLog(t, "attached")
	return tracer.Kill
}
