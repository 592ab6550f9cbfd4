package localcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
	"pando/internal/network/endpoint"
	"pando/internal/network/peer"
)

// MemberFlags are the flags by which env, token and cert find the member on this machine.
type MemberFlags struct{ dataDir, name, configFile string }

// DefineMemberFlags adds those flags to a set.
func DefineMemberFlags(f *flags.Set) *MemberFlags {
	c := &MemberFlags{}
	f.StringVar(&c.dataDir, "data-dir", "",
		"The member's data `directory`. Default: as for the server, or "+session.PackageDataDir+".")
	f.StringVar(&c.name, "name", "", "The member's `name`, if it has the default data directory.")
	f.StringVar(&c.configFile, "config-file", "", "The member's configuration `file`.")
	return c
}

// find looks for the member by the server's settings, else in the default directories, else by an
// earlier `pando env`. In this order, a plain `pando env` leads back from a copy to the machine's member.
func (c *MemberFlags) find(s *session.Session) (*enroll.Local, error) {
	dirs, named, err := session.LocalDirs(c.dataDir, c.name, c.configFile)
	if err != nil {
		return nil, err
	}
	if named || c.name != "" {
		return enroll.FindLocal(dirs)
	}
	if chosen := dirOfRootEnv(); chosen != "" {
		dirs = append(dirs, chosen)
	}
	m, err := enroll.FindLocal(dirs)
	if here := session.DirsInWorkingDir(); err != nil && len(here) > 1 {
		return nil, fmt.Errorf("%w. Several members are here: %s", err, strings.Join(here, ", "))
	}
	return m, err
}

// findAndNote finds the member that `pando env` has chosen for the client's commands, unless a flag
// names another. It says so if a variable names another.
func (c *MemberFlags) findAndNote(s *session.Session) (*enroll.Local, error) {
	if *c != (MemberFlags{}) {
		return c.find(s)
	}
	chosen := MemberFlags{dataDir: dirOfRootEnv()}
	m, err := chosen.find(s)
	if err != nil {
		return nil, err
	}
	if dirs, named, _ := session.LocalDirs("", "", ""); named && chosen.dataDir != "" {
		if other, err := enroll.FindLocal(dirs); err == nil && other.Dir != m.Dir {
			fmt.Fprintf(s.Err, "note: this command uses the member that `pando env` has chosen, at %s. "+
				"For the other one, add --data-dir %s\n", m.Endpoint, console.Quote(dirs[0]))
		}
	}
	if name := variableForOtherServer(m.Endpoint); name != "" {
		fmt.Fprintf(s.Err, "note: this command uses the member on this machine, at %s, "+
			"whatever %s says\n", m.Endpoint, name)
	}
	return m, nil
}

// memberAction is a command that works on the member on this machine.
type memberAction func(ctx context.Context, s *session.Session, m *enroll.Local, words []string) error

// onMember defines the flags that find the member, and returns the action that calls do with that
// member. The command has to have one argument for each of the needed names.
func onMember(f *flags.Set, do memberAction, needed ...string) session.Action {
	where := DefineMemberFlags(f)
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) < len(needed) {
			return exit.BadLine(fmt.Errorf("%s is missing", needed[len(words)]))
		}
		m, err := where.findAndNote(s)
		if err != nil {
			return err
		}
		return do(ctx, s, m, words)
	}
}

// change sends one request that writes, and marks its error if it may have been carried out. These
// routes answer 503 in that case too.
func change[T any](ctx context.Context, send func(context.Context) (T, error)) (T, error) {
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaders: func() { sent.Store(true) },
	})
	answer, err := send(ctx)
	refusal, answered := errors.AsType[*peer.Refusal](err)
	if err != nil && sent.Load() && (!answered || refusal.Status >= http.StatusInternalServerError) {
		err = endpoint.MarkInDoubt(ctx, err)
	}
	return answer, err
}

// ttl is the flag.Value of --ttl. A plain number is seconds, as for the client's --ttl.
type ttl struct{ config.Lifetime }

// Set implements flag.Value.
func (t *ttl) Set(text string) error {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	return t.Lifetime.Set(text)
}

func ttlOf(d time.Duration) ttl { return ttl{config.Lifetime(d)} }

func (t *ttl) duration() time.Duration { return time.Duration(t.Lifetime) }
