package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pando/internal/host/datadir"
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

// HasOpen reports whether the member's process has a file open.
func (m *Member) HasOpen(name string) bool {
	file, _ := os.Stat(name) // a missing file equals no other
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", m.process.PID()))
	return slices.ContainsFunc(descriptors, func(descriptor string) bool {
		open, _ := os.Stat(descriptor)
		return os.SameFile(file, open)
	})
}

// StoredMark returns the mark of the cluster's founding from the member's directory. It fails while
// the member has no mark, or has never caught up.
func (m *Member) StoredMark() (string, error) {
	text, err := os.ReadFile(datadir.InMember(m.Dir, datadir.Founding))
	if strings.Contains(string(text), "never caught up") {
		return "", fmt.Errorf("%v is blank", m)
	}
	return strings.TrimSuffix(string(text), "never served\n"), err
}
