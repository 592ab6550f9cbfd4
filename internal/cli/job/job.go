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
	"slices"
	"syscall"
	"time"
)

const (
	// holdTime is how long the caller's signals wait before they are passed on. timeout(1) and systemd
	// signal the caller first, and the job a moment later. Repetitions within this time count once.
	holdTime = 250 * time.Millisecond
	// settleTime is how long processes may outlive an interrupted command before they get SIGTERM. A
	// shell starts background processes with SIGINT ignored.
	settleTime = time.Second
	// restPoll is how often a job looks whether those processes have ended.
	restPoll = 50 * time.Millisecond
)

// Job is a running command and its descendants.
type Job struct {
	signals chan os.Signal // that the caller has got; never closed
	orders  chan os.Signal // from Signal; never closed
	ended   chan struct{}  // closed by Wait

	// Wait owns the other fields.
	cmd       *exec.Cmd
	tree      *tree
	witnesses witnesses
	watchdog  *watchdog
	held      heldSignals
	sent      map[os.Signal]bool
}

// heldSignals have reached the caller, and are not yet passed on.
type heldSignals struct {
	signals []os.Signal
	running map[identity]bool // the job's processes when the first signal arrived
	due     <-chan time.Time
}

// Start runs a command with the caller's standard files, and with one more variable. The caller must
// call Wait. The job gets the caller's SIGINT, SIGTERM, SIGHUP and SIGQUIT. A caller that already
// handles such a signal must end ctx when the signal arrives, so that no job starts after it.
func Start(ctx context.Context, cmd *exec.Cmd, variable string) (*Job, error) {
	j := &Job{
		cmd: cmd, sent: map[os.Signal]bool{},
		signals: make(chan os.Signal, 4), orders: make(chan os.Signal, 4), ended: make(chan struct{}),
	}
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
	j.witnesses = startWitnesses() // after the command, so that they see no signal that the command missed
	return j, nil
}

// Signal sends a signal to all processes of the job at once. Any goroutine may call it.
func (j *Job) Signal(sig syscall.Signal) {
	select {
	case j.orders <- sig:
	case <-j.ended:
	}
}

// Wait returns the command's result. After a normal end, the job's other processes are left alone.
// After any signal, Wait returns only when they have ended too, and kills those that outlive the
// command by the grace period.
func (j *Job) Wait(grace time.Duration) error {
	defer close(j.ended)
	defer j.watchdog.dismiss()
	defer func() { j.witnesses.end() }()
	result := make(chan error, 1)
	go func() { result <- j.cmd.Wait() }()
	due := scanTimes()
	for {
		select {
		case <-due:
			j.scan()
		case sig := <-j.signals:
			j.hold(sig)
		case <-j.held.due:
			j.passOn()
		case sig := <-j.orders:
			j.send(sig)
		case err := <-result:
			j.tree.command = 0
			if fatalSignal(err) != nil || j.wasSignaled() {
				j.stopRest(grace)
			}
			return err
		}
	}
}

// wasSignaled is called when the command has ended.
func (j *Job) wasSignaled() bool {
	if len(j.sent) > 0 || len(j.held.signals) > 0 {
		return true
	}
	// The command may have reacted to a signal for the group before the caller did.
	return j.witnesses.inGroup.end() != nil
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
	all := j.tree.scan(j.witnesses.inGroup.pid, j.witnesses.outside.pid)
	j.watchdog.tell(j.tree)
	return all
}

// hold keeps one of the caller's signals for passOn.
func (j *Job) hold(sig os.Signal) {
	if j.held.due == nil {
		j.held = heldSignals{due: time.After(holdTime), running: identities(j.scan())}
	}
	if !slices.Contains(j.held.signals, sig) {
		j.held.signals = append(j.held.signals, sig)
	}
}

// passOn sends the held signals to the processes that have not got them, and replaces the witnesses.
func (j *Job) passOn() {
	inGroup, outside := j.witnesses.end()
	for range len(j.signals) { // the old witnesses have seen these signals too
		j.hold(<-j.signals)
	}
	j.witnesses = startWitnesses()
	for _, sig := range j.held.signals {
		j.sent[sig] = true
		switch {
		case sig != inGroup:
			j.send(sig)
		case sig != outside:
			j.sendOutsideGroup(sig)
		}
	}
	j.held = heldSignals{}
}

// sendOutsideGroup spares processes that are newer than the signal, which belong to the clean-up.
func (j *Job) sendOutsideGroup(sig os.Signal) {
	for _, p := range j.scan() {
		if p.group != syscall.Getpgrp() && j.held.running[p.identity] {
			p.signal(sig)
		}
	}
}

// send signals every process of the job.
func (j *Job) send(sig os.Signal) {
	j.sent[sig] = true
	all := j.scan()
	if len(all) == 0 { // the processes cannot be listed
		_ = j.cmd.Process.Signal(sig)
	}
	for _, p := range all {
		p.signal(sig)
	}
}

// stopRest returns when no process of the job is left.
func (j *Job) stopRest(grace time.Duration) {
	began := time.Now()
	for len(j.scan()) > 0 {
		switch {
		case j.sent[syscall.SIGKILL], time.Since(began) > grace:
			j.send(syscall.SIGKILL) // repeatedly, because a process may fork after a scan
		case !j.sent[syscall.SIGTERM] && j.held.due == nil && time.Since(began) > settleTime:
			j.send(syscall.SIGTERM)
		}
		select {
		case sig := <-j.signals:
			j.hold(sig)
		case <-j.held.due:
			j.passOn()
		case sig := <-j.orders:
			j.send(sig)
		case <-time.After(restPoll):
		}
	}
}
