// Package job runs a command, and can stop the command together with every process that it started.
//
// The job stays in the caller's process group. So it can read from the terminal, and a SIGKILL for
// the group ends the job with the caller. Start changes how the calling process handles signals and
// orphans for the rest of its life, so a process runs only one job.
package job

import (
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
	cmd     *exec.Cmd
	tree    *tree
	witness *witness
	sent    map[os.Signal]bool
}

// Start runs a command with the caller's standard files, and with env added to the environment. The
// caller must call Wait, and pass on SIGINT and SIGTERM.
func Start(words, env []string) (*Job, error) {
	j := &Job{signals: make(chan os.Signal, 4), ended: make(chan struct{}), sent: map[os.Signal]bool{}}
	// These signals would end the caller, but perhaps not the job.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	signal.Notify(j.signals, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // nohup applies to the job too
		signal.Notify(j.signals, syscall.SIGHUP)
	}
	var err error
	if j.tree, err = newTree(); err != nil {
		fmt.Fprintln(os.Stderr, "warning: programs that the command starts may not be stopped with it:", err)
	}
	j.cmd = exec.Command(words[0], words[1:]...)
	j.cmd.Stdin, j.cmd.Stdout, j.cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	j.cmd.Env = append(os.Environ(), env...)
	if err := j.cmd.Start(); err != nil {
		return nil, err
	}
	j.tree.command = j.cmd.Process.Pid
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
	result := make(chan error, 1)
	go func() { result <- j.cmd.Wait() }()
	due := scanTimes()
	for {
		select {
		case <-due:
			j.tree.scan(j.witness.pid)
		case sig := <-j.signals:
			j.send(sig)
			j.witness = startWitness()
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

// send ends the witness, and signals each process that did not get the signal through its group.
// A process may have ended meanwhile, or belong to another user, so errors are expected.
func (j *Job) send(sig os.Signal) {
	j.sent[sig] = true
	groupHasIt := j.witness.end() == sig && sig != syscall.SIGKILL
	all := j.tree.scan(0)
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
	began := time.Now()
	for len(j.tree.scan(0)) > 0 {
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
