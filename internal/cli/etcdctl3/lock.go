package etcdctl3

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"go.etcd.io/etcd/pkg/v3/cobrautl"

	"pando/internal/cli/job"
)

const (
	// supervised is the variable that supervise sets for the client.
	supervised = "LOCKED_JOB_SUPERVISED"
	// grace is how long processes may outlive an interrupted client. A lease with the default TTL lasts longer.
	grace = 5 * time.Second
)

// needsSupervisor reports whether args are `lock NAME COMMAND`, and supervise has not started this process.
func needsSupervisor(args []string) bool {
	f := globalFlags()
	f.ParseErrorsAllowlist.UnknownFlags = true
	return os.Getenv(supervised) == "" && f.Parse(args) == nil && f.Arg(0) == "lock" && f.NArg() > 2
}

// supervise runs etcd's client and its command together as one job. By itself, that client passes no
// signal to the command, and leaves the command running when it is killed.
func supervise() int {
	j, err := job.Start(context.Background(), job.Self(os.Args...), supervised+"=1")
	if err == nil {
		err = j.Wait(grace)
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return job.Status(exit)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return cobrautl.ExitError
	}
	return cobrautl.ExitSuccess
}
