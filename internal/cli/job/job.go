// Package job runs a command, and can stop the command together with every process that it started.
//
// The job stays in the caller's process group. So it can read from the terminal, and a SIGKILL for
// the group ends the job with the caller. If the caller dies alone, a watchdog kills the job. Start
// changes how the calling process handles signals and orphans for the rest of its life, so a process
// runs only one job.
package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

const (
	// settleTime is how long processes may outlive an interrupted command before they get SIGTERM. A
	// shell starts background processes with SIGINT ignored.
	settleTime = time.Second
	// restPoll is how often a job looks whether those processes have ended.
	restPoll = 50 * time.Millisecond
)

// Job is a running command and its descendants.
type Job struct {
	signals chan os.Signal // to be passed on; never closed
	ended   chan struct{}  // closed by Wait

	// Wait owns the other fields.
	cmd      *exec.Cmd
	tree     *tree
	witness  *witness
	watchdog *watchdog
	sent     map[os.Signal]bool
}

// Start runs a command with the caller's standard files, and with one more variable. The caller must
// call Wait. The job gets the caller's SIGINT, SIGTERM, SIGHUP and SIGQUIT. A caller that already
// handles such a signal must end ctx when the signal arrives, so that no job starts after it.
func Start(ctx context.Context, cmd *exec.Cmd, variable string) (*Job, error) {
	j := &Job{cmd: cmd, signals: make(chan os.Signal, 4), ended: make(chan struct{}), sent: map[os.Signal]bool{}}
	// These signals would end the caller, but perhaps not the job.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	signal.Notify(j.signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // nohup applies to the job too
		signal.Notify(j.signals, syscall.SIGHUP)
	}
	var watchdogErr, treeErr error
	j.watchdog, watchdogErr = startWatchdog() // first, so that the tree leaves the watchdog out
	j.tree, treeErr = newTree()
	if err := errors.Join(watchdogErr, treeErr); err != nil {
		fmt.Fprintln(os.Stderr, "warning: programs that the command starts may not be stopped with it:", err)
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), variable, j.watchdog.mark)
	err := context.Cause(ctx)
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		j.watchdog.dismiss()
		return nil, err
	}
	j.tree.command = cmd.Process.Pid
	j.watchdog.tell(j.tree)
	j.witness = startWitness() // after the command, so that it sees no signal that the command missed
	return j, nil
}

// Signal sends a signal to all processes of the job. Any goroutine may call it.
func (j *Job) Signal(sig syscall.Signal) {
	select {
	case j.signals <- sig:
	case <-j.ended:
	}
}

// Wait returns the command's result. After a normal end, the job's other processes are left alone.
// After any signal, Wait returns only when they have ended too, and kills those that outlive the
// command by the grace period.
func (j *Job) Wait(grace time.Duration) error {
	defer close(j.ended)
	defer j.watchdog.dismiss()
	result := make(chan error, 1)
	go func() { result <- j.cmd.Wait() }()
	due := scanTimes()
	for {
		select {
		case <-due:
			j.scan()
		case sig := <-j.signals:
			j.send(sig)
		case err := <-result:
			j.tree.command = 0
			// The command may have reacted to a signal for the group before the caller did.
			if j.witness.end() != nil || len(j.sent) > 0 || fatalSignal(err) != nil {
				j.stopRest(grace)
			}
			return err
		}
	}
}

// Status is the exit status that a shell reports for a failed command.
func Status(exit *exec.ExitError) int {
	if sig, ok := fatalSignal(exit).(syscall.Signal); ok {
		return 128 + int(sig)
	}
	return exit.ExitCode()
}

// scan returns the job's processes, and keeps the watchdog up to date.
func (j *Job) scan() []process {
	all := j.tree.scan(j.witness.pid)
	j.watchdog.tell(j.tree)
	return all
}

// send replaces the witness, and signals each process that did not get the signal through its group.
// A process may have ended meanwhile, or belong to another user, so errors are expected.
func (j *Job) send(sig os.Signal) {
	j.sent[sig] = true
	groupHasIt := j.witness.end() == sig && sig != syscall.SIGKILL
	j.witness = startWitness()
	all := j.scan()
	if len(all) == 0 { // the processes cannot be listed
		_ = j.cmd.Process.Signal(sig)
	}
	for _, p := range all {
		if !groupHasIt || p.group != syscall.Getpgrp() {
			_ = syscall.Kill(p.pid, sig.(syscall.Signal))
		}
	}
}

// stopRest returns when no process of the job is left.
func (j *Job) stopRest(grace time.Duration) {
	if j.witness.end() == nil { // otherwise send has yet to ask this witness
		j.witness = startWitness()
	}
	defer func() { j.witness.end() }()
	began := time.Now()
	for len(j.scan()) > 0 {
		switch {
		case j.sent[syscall.SIGKILL], time.Since(began) > grace:
			j.send(syscall.SIGKILL) // repeatedly, because a process may fork after a scan
		case !j.sent[syscall.SIGTERM] && time.Since(began) > settleTime:
			j.send(syscall.SIGTERM)
		}
		select {
		case sig := <-j.signals:
			j.send(sig)
		case <-time.After(restPoll):
		}
	}
}
