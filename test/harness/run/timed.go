package main

import (
	"fmt"
	"os"
	"os/exec"

	"pando/test/harness/environ"
)

const (
	// timedFlag makes this program the wrapper through which `go test` starts each test binary.
	timedFlag = "-timed"
	// cpuMark begins the wrapper's last line.
	cpuMark = "CPU time with servers: "
)

// timed runs a test binary in a clean environment, prints its CPU time and returns its exit code.
// The time includes all processes that the tests have waited for.
func timed(command []string) int {
	environ.Clean()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	err := cmd.Run()
	state := cmd.ProcessState
	if state == nil || !state.Exited() {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Printf("%s%.1fs\n", cpuMark, (state.UserTime() + state.SystemTime()).Seconds())
	return state.ExitCode()
}
