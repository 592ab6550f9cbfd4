package process

import (
	"fmt"
	"os"
	"reflect"
	"strings"

	"golang.org/x/sys/unix"
)

// ReleaseProgram unmaps the pages of the program's file, and is called when a start has ended. Each
// linked package has run code by then, also those of the clients and of an API that is not in use, and
// the kernel has mapped much more around it. The pages stay in its cache, where they no longer count
// as this process's and can be dropped first. Those that are needed come back with a minor fault.
func ReleaseProgram() {
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return // they stay mapped
	}
	for _, m := range unchangedMappings(string(smaps), reflect.ValueOf(ReleaseProgram).Pointer()) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.begin, m.end-m.begin, unix.MADV_DONTNEED) // fails where they are locked
	}
}

// mapping is an entry of /proc/PID/smaps.
type mapping struct {
	begin, end uintptr
	file       string // its device and inode
	unchanged  bool
}

// unchangedMappings returns the read-only parts of the file whose code is at an address. It leaves out
// those with private pages, which a loader or a debugger has written to, and which would be lost.
func unchangedMappings(smaps string, code uintptr) (found []mapping) {
	var all []mapping
	program, readOnly := "", false
	for line := range strings.Lines(smaps) {
		fields := strings.Fields(line)
		switch {
		case len(fields) >= 5 && !strings.HasSuffix(fields[0], ":"):
			m := mapping{file: fields[3] + " " + fields[4]}
			_, err := fmt.Sscanf(fields[0], "%x-%x", &m.begin, &m.end)
			readOnly = err == nil && !strings.Contains(fields[1], "w") && fields[4] != "0"
			if all = append(all, m); m.begin <= code && code < m.end {
				program = m.file
			}
		case len(fields) == 3 && fields[0] == "Anonymous:" && readOnly:
			all[len(all)-1].unchanged = fields[1] == "0"
		case len(fields) == 3 && fields[0] == "Swap:" && readOnly && fields[1] != "0": // it follows Anonymous
			all[len(all)-1].unchanged = false
		}
	}
	for _, m := range all {
		if m.unchanged && m.file == program {
			found = append(found, m)
		}
	}
	return found
}
