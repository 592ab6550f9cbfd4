package host

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// Limits are what this process may use of the machine.
type Limits struct {
	Memory        int64   // bytes: the least of the machine and its control groups; 0 if unknown
	MemoryLimited bool    // a control group or ulimit -d allows less than the machine has
	Processors    float64 // the least of the machine, the process's set of processors and its groups' quotas
	Machine       int     // processors that the machine has
}

// ReadLimits reads the limits of this process. What cannot be read limits nothing.
func ReadLimits() Limits {
	l := readLimits("/", runtime.NumCPU())
	l.Memory = cmp.Or(l.Memory, memoryBySysctl())
	// ulimit -d also counts what is mapped and not in use: the runtime's tables, and holes in the heap.
	var data syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_DATA, &data)
	if err == nil && data.Cur < math.MaxInt64 { // else it is unlimited
		l.limitMemory(int64(data.Cur / 2))
	}
	return l
}

// limitMemory takes a limit into account, also if the machine's memory is unknown.
func (l *Limits) limitMemory(bytes int64) {
	if bytes > 0 && (l.Memory == 0 || bytes < l.Memory) {
		l.Memory, l.MemoryLimited = bytes, true
	}
}

// readLimits reads the files of /proc and of the control groups below root. allowed is the number of processors in the set that
// the process may run on.
func readLimits(root string, allowed int) Limits {
	l := Limits{Processors: float64(allowed), Machine: allowed}
	proc, err := procfs.NewFS(filepath.Join(root, "proc"))
	if err != nil {
		return l
	}
	if stat, err := proc.Stat(); err == nil {
		l.Machine = max(allowed, len(stat.CPU))
	}
	if info, err := proc.Meminfo(); err == nil && info.MemTotalBytes != nil {
		l.Memory = int64(*info.MemTotalBytes)
	}
	for _, dir := range controlGroups(proc, root, "cpu") {
		l.Processors = min(l.Processors, processorQuota(dir))
	}
	for _, dir := range controlGroups(proc, root, "memory") {
		for _, file := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
			l.limitMemory(readNumber(dir, file))
		}
		l.limitMemory(inheritedMemory(dir))
	}
	return l
}

// inheritedMemory is the least limit of a control group and of all groups above it, also those that a
// container cannot see. Only version 1 reports it, so the result is 0 in version 2.
func inheritedMemory(dir string) (bytes int64) {
	stat, _ := os.ReadFile(filepath.Join(dir, "memory.stat")) // a missing file limits nothing
	_, rest, _ := strings.Cut(string(stat), "\nhierarchical_memory_limit ")
	_, _ = fmt.Sscan(rest, &bytes)
	return bytes
}

// controlGroups returns the folders of the control group that limits this process's use of one resource, and of the groups above
// it as far as they can be seen: each may be the narrowest. A version 1 hierarchy for the resource goes before version 2.
func controlGroups(proc procfs.FS, root, controller string) []string {
	self, err := proc.Self()
	if err != nil {
		return nil
	}
	memberships, err := self.Cgroups()
	if err != nil {
		return nil
	}
	mounts, err := os.ReadFile(filepath.Join(root, "proc/self/mountinfo")) // procfs would reject it for one odd line
	if err != nil {
		return nil
	}
	kind, path := "", ""
	for _, g := range memberships {
		if slices.Contains(g.Controllers, controller) {
			kind, path = "cgroup", g.Path
			break
		}
		if g.HierarchyID == 0 {
			kind, path = "cgroup2", g.Path
		}
	}
	for line := range strings.SplitSeq(string(mounts), "\n") {
		// A line is "ID PARENT DEVICE ROOT MOUNTPOINT ... - TYPE SOURCE OPTIONS". SOURCE may be empty, or a dash.
		before, after, _ := strings.Cut(line, " - ")
		mount, fs := strings.Split(before, " "), strings.Split(after, " ")
		if len(mount) < 5 || len(fs) < 3 || fs[0] != kind {
			continue
		}
		if kind == "cgroup" && !slices.Contains(strings.Split(fs[2], ","), controller) {
			continue
		}
		// Without a namespace of its own, a container sees the path on the host, and has that very group mounted.
		below, err := filepath.Rel(mount[3], path)
		if err != nil || below == ".." || strings.HasPrefix(below, "../") {
			below = "."
		}
		top := filepath.Join(root, mount[4])
		all := []string{top}
		for dir := filepath.Join(top, below); len(dir) > len(top); dir = filepath.Dir(dir) {
			all = append(all, dir)
		}
		return all
	}
	return nil
}

// processorQuota is how many processors' time a control group has; infinite if it is not limited.
func processorQuota(dir string) float64 {
	var used, period float64
	if text, err := os.ReadFile(filepath.Join(dir, "cpu.max")); err == nil {
		_, _ = fmt.Sscan(string(text), &used, &period) // "max" is no number, and leaves both at 0
	} else {
		used, period = float64(readNumber(dir, "cpu.cfs_quota_us")), float64(readNumber(dir, "cpu.cfs_period_us"))
	}
	if used > 0 && period > 0 { // -1 is no limit
		return used / period
	}
	return math.Inf(1)
}

// readNumber reads a file that holds one; 0 if there is no such file or it says "max".
func readNumber(dir, file string) (n int64) {
	text, _ := os.ReadFile(filepath.Join(dir, file))
	_, _ = fmt.Sscan(string(text), &n) // an error leaves n at 0
	return n
}

// ProcessorsLimited reports whether the process may use less than the machine has.
func (l Limits) ProcessorsLimited() bool { return l.Processors < float64(l.Machine) }
