package record

import (
	"bufio"
	"os"
	"runtime"
	"strings"

	"github.com/prometheus/procfs"
)

// Machine is what the figures were taken on.
type Machine struct {
	CPU        string  `json:"cpu"`
	Cores      int     `json:"cores"`
	Memory     uint64  `json:"memory"` // bytes
	Kernel     string  `json:"kernel"`
	FileSystem string  `json:"fileSystem"` // of the data directories
	Load       float64 `json:"load"`       // runnable processes in the minute before the run
}

// Same reports whether figures of both can stand in one table.
func (m Machine) Same(o Machine) bool {
	if max(m.Memory, o.Memory)-min(m.Memory, o.Memory) <= m.Memory/100 { // the total varies a little between boots
		o.Memory = m.Memory
	}
	m.Load, o.Load = 0, 0
	m.Kernel, o.Kernel = "", ""
	return m == o
}

// Stolen is the processor time in seconds that a hypervisor has withheld since the machine's start, or 0
// if /proc does not say.
func Stolen() float64 {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	stat, _ := proc.Stat()
	return stat.CPUTotal.Steal
}

// cpuModel is the first processor's name in /proc/cpuinfo.
func cpuModel() string {
	f, err := os.Open("/proc/cpuinfo")
	if err != nil {
		return runtime.GOARCH
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		if name, value, ok := strings.Cut(s.Text(), ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}
