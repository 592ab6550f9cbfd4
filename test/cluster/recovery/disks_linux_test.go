package recovery

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A container may have a second volume, which the command has not seen.
func TestMountInsideTheMemberIsRefused(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Root())
	a := startCluster(t, false, 1)[0]
	a.Kill()
	a.offline("recover")
	log := filepath.Join(a.Dir, "member", "wal")
	must.Succeed(t, syscall.Mount(log, log, "", syscall.MS_BIND, ""))
	defer syscall.Unmount(log, syscall.MNT_DETACH)
	a.isRefused(log + " is a link or a mount point")
}

func TestLogOnAnotherDisk(t *testing.T) {
	need.Long(t)
	t.Parallel()
	disk := server.SmallDisk(t, "256m")
	a := startCluster(t, false, 1, func(m *machine) { m.Options.Args = []string{"--wal-dir", disk} })[0]
	a.Kill()
	a.offline("recover")
	a.start()
	a.has("first")
	a.keeps("first", "--from-wal-dir", filepath.Join(disk, ".keep-"+filepath.Base(a.kept()[0])))
	a.keeps("first")
	server.Pando(t, "inspect", a.kept()[0])
}

// killedAt starts the member, and kills it when one of its threads begins the nth call that changes a
// directory or makes a change durable. It returns false if the member gets ready first.
func (m *machine) killedAt(n int) bool {
	const calls = "/^(rename|unlink|mkdir|fsync)"
	o := m.Options
	o.Binary = filepath.Join(m.t.TempDir(), "pando")
	server.WriteProgram(m.t, o.Binary, fmt.Sprintf("#!/bin/sh\nexec strace -D -f -qq -o /dev/null -e 'trace=%s' "+
		"-e 'inject=%[1]s:signal=KILL:when=%d' '%s' \"$@\"\n", calls, n, server.Build(m.t)))
	m.Server = server.Launch(m.t, o)
	ready := func() bool { return strings.Contains(m.Log(), "ready to serve client requests") }
	server.Until(m.t, "the start is killed or done", func() bool { return !m.Running() || ready() })
	if m.Kill(); strings.Contains(m.Log(), "fatal") {
		m.t.Fatalf("the start that was to be killed at call %d has failed", n)
	}
	return !ready()
}

// Each round kills both starts one call later, until they finish.
func TestKilledStartsAreContinued(t *testing.T) {
	need.Full(t)
	need.Test(t, need.Program("strace"))
	forBothKinds(t, func(t *testing.T, secure bool) {
		all := startCluster(t, secure, 2, withWALDir)
		a, b := all[0], all[1]
		last, file := a.write("first"), a.backup()
		if secure { // their certificates say what they are
			a.Options.Bootstrap, b.Options.Bootstrap = []string{}, []string{}
		}
		for n, killed := 1, true; killed; n++ {
			kill(all...)
			a.offline([]string{"recover", file}[:1+n%2]...)
			killed = a.killedAt(n)
			a.start()
			last = a.writeAbove(last, "first")
			b.offline("rejoin", a.invite(b))
			killed = b.killedAt(n) || killed
			b.start()
			b.has("first")
			for _, m := range all {
				if m.keeps("first"); len(m.kept()) != n {
					t.Fatalf("after %d rounds, %s has kept %v", n, m.Name, m.kept())
				}
			}
		}
	})
}

// A joiner notes where its log will be, and then makes the log.
func TestJoinerIsKilledBeforeItsFirstLogFile(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("strace"))
	a, b := startCluster(t, true, 1)[0], newMachine(t, "b", true)
	withWALDir(b)
	b.Options.Bootstrap = []string{"--join", a.Token(t)}
	o, log := b.Options, b.Options.Args[1]
	o.Binary = filepath.Join(t.TempDir(), "pando")
	server.WriteProgram(t, o.Binary, fmt.Sprintf("#!/bin/sh\nexec strace -D -f -qq -o /dev/null -P '%s/data-dir.json.new' "+
		"-e inject=/^rename:signal=KILL '%s' \"$@\"\n", log, server.Build(t)))
	killed := server.Launch(t, o)
	server.Until(t, "the start is killed", func() bool { return !killed.Running() })
	must.Return(t)(os.Stat(filepath.Join(o.Dir, "member", "wal-dir")))
	b.start()
	b.has("first")
}
