package host

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// machineFiles is a machine as /proc and /sys show it to a process: files by name, below a folder of the test's.
type machineFiles map[string]string

const (
	twoProcessors = "cpu  1 1 1 1 1 1 1 1 1 1\ncpu0 1 1 1 1 1 1 1 1 1 1\ncpu1 1 1 1 1 1 1 1 1 1 1\nbtime 1\n"
	oneGiB        = "MemTotal:        1048576 kB\nMemFree:          100000 kB\n"
	cgroup2Mount  = "30 23 0:26 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup rw\n"
	cgroup1Mounts = "31 30 0:27 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n" +
		"32 30 0:28 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
	oddMounts = "40 23 0:40 / /mnt rw shared:1 - tmpfs - rw\n41 23 0:41 / /srv rw - tmpfs  rw\n" +
		"42 23 0:42 / /a\\040-\\040b rw - tmpfs cgroup2 rw\n\n43 - cgroup2 cgroup rw\n44 23 0:44 / /opt rw - cgroup2\n"
)

func (s machineFiles) write(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	all := machineFiles{"proc/stat": twoProcessors, "proc/meminfo": oneGiB, "proc/7/stat": ""}
	maps.Copy(all, s)
	for name, text := range all {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("7", filepath.Join(root, "proc", "self")); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestReadLimits(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		files      machineFiles
		allowed    int
		processors float64
		memory     int64 // MiB
		limited    bool  // in memory
	}{
		"no control groups": {nil, 2, 2, 1024, false},
		"docker, version 2": {machineFiles{
			"proc/7/cgroup": "0::/\n", "proc/7/mountinfo": cgroup2Mount,
			"sys/fs/cgroup/cpu.max": "100000 100000\n", "sys/fs/cgroup/memory.max": "67108864\n",
		}, 2, 1, 64, true},
		"odd mounts, version 2": {machineFiles{
			"proc/7/cgroup": "0::/\n", "proc/7/mountinfo": oddMounts + cgroup2Mount + oddMounts,
			"sys/fs/cgroup/cpu.max": "100000 100000\n", "sys/fs/cgroup/memory.max": "67108864\n",
		}, 2, 1, 64, true},
		"the control group's own source is a dash": {machineFiles{
			"proc/7/cgroup": "4:memory:/\n", "proc/7/mountinfo": strings.ReplaceAll(cgroup1Mounts, "cgroup rw,", "- rw,"),
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "134217728\n",
		}, 2, 2, 128, true},
		"the control group's own source is empty": {machineFiles{
			"proc/7/cgroup": "4:memory:/\n", "proc/7/mountinfo": strings.ReplaceAll(cgroup1Mounts, "cgroup rw,", " rw,"),
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "134217728\n",
		}, 2, 2, 128, true},
		"version 2 without limits": {machineFiles{
			"proc/7/cgroup": "0::/user.slice\n", "proc/7/mountinfo": cgroup2Mount,
			"sys/fs/cgroup/user.slice/cpu.max": "max 100000\n", "sys/fs/cgroup/user.slice/memory.max": "max\n",
		}, 2, 2, 1024, false},
		"systemd: CPUQuota= of the slice, MemoryHigh= of the service": {machineFiles{
			"proc/7/cgroup": "0::/system.slice/pando.service\n", "proc/7/mountinfo": cgroup2Mount,
			"sys/fs/cgroup/system.slice/cpu.max":                   "150000 100000\n",
			"sys/fs/cgroup/system.slice/pando.service/cpu.max":     "max 100000\n",
			"sys/fs/cgroup/system.slice/pando.service/memory.max":  "max\n",
			"sys/fs/cgroup/system.slice/pando.service/memory.high": "268435456\n",
		}, 2, 1.5, 256, true},
		"docker, version 1, in its own namespace": {machineFiles{
			"proc/7/cgroup": "4:memory:/\n2:cpu,cpuacct:/\n", "proc/7/mountinfo": cgroup1Mounts,
			"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "50000\n", "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "134217728\n",
		}, 2, 0.5, 128, true},
		"docker, version 1, which sees the host's path": {machineFiles{
			"proc/7/cgroup": "4:memory:/docker/abc\n2:cpu,cpuacct:/docker/abc\n0::/\n",
			"proc/7/mountinfo": strings.ReplaceAll(cgroup1Mounts, " / /sys", " /docker/abc /sys") +
				strings.ReplaceAll(cgroup2Mount, "/sys/fs/cgroup", "/sys/fs/cgroup/unified"),
			"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "100000\n", "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "100000000\n",
		}, 2, 1, 95, true},
		"version 1, with the limit on a group above the container": {machineFiles{
			"proc/7/cgroup": "4:memory:/\n", "proc/7/mountinfo": cgroup1Mounts,
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.stat":           "cache 0\nhierarchical_memory_limit 134217728\nhierarchical_memsw_limit 268435456\n",
		}, 2, 2, 128, true},
		"version 1 without limits": {machineFiles{
			"proc/7/cgroup": "4:memory:/\n2:cpu,cpuacct:/\n", "proc/7/mountinfo": cgroup1Mounts,
			"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "-1\n", "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.stat":           "cache 0\nhierarchical_memory_limit 9223372036854771712\n",
		}, 2, 2, 1024, false},
		"a set of one processor": {nil, 1, 1, 1024, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := readLimits(c.files.write(t), c.allowed)
			if l.Machine != 2 || l.Processors != c.processors || l.ProcessorsLimited() != (c.processors < 2) {
				t.Errorf("%v of %d processors, want %v of 2", l.Processors, l.Machine, c.processors)
			}
			if l.Memory/mib != c.memory || l.MemoryLimited != c.limited {
				t.Errorf("%d MiB, limited: %v; want %d, %v", l.Memory/mib, l.MemoryLimited, c.memory, c.limited)
			}
		})
	}
	if l := readLimits(t.TempDir(), 3); l.Processors != 3 || l.Machine != 3 || l.Memory != 0 || l.MemoryLimited {
		t.Errorf("without any file: %+v", l)
	}
}

func TestLimitCountsWithoutProc(t *testing.T) {
	l := readLimits(t.TempDir(), 1)
	l.limitMemory(1 << 20)
	if l.Memory != 1<<20 || !l.MemoryLimited {
		t.Errorf("%+v", l)
	}
}
