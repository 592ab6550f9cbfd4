package keycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/wait"
)

// watchFlags are those of both commands that wait.
type watchFlags struct {
	recursive bool
	after     uint64
	once      bool // only one change is wanted, and none is made up after a gap
}

func (w *watchFlags) define(f *flags.Set) {
	f.BoolVar(&w.recursive, "recursive", false, "Also what is below the key.")
	f.Alias("recursive", "r")
	f.Uint64Var(&w.after, "after-index", 0, "Begin with what came after this `index`.")
}

// Watch prints the next change of a key, or with --forever every change.
func Watch(f *flags.Set) session.Action {
	var w watchFlags
	w.define(f)
	forever := f.Bool("forever", false, "Go on until Ctrl-C, over restarts of the servers and whatever was missed meanwhile.")
	f.Alias("forever", "f")
	return session.OnKey(&w.recursive, func(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
		w.once = !*forever
		err := follow(ctx, s, space, key, w, func(r *client.Response) error {
			// The keys in a directory go without events of their own. etcd's client is silent about it.
			if r.Node.Dir && (s.Etcdctl || !keyspace.IsRemoval(r)) {
				return nil
			}
			onlyJSON := s.JSON() && !s.Etcdctl
			if w.recursive && !onlyJSON || r.Node.Dir && s.Format == "simple" {
				fmt.Fprintf(s.Out, "[%s] %s\n", r.Action, s.FormatKey(r.Node.Key))
			}
			if err := printResponse(s.Console, r); err != nil {
				return err
			}
			if w.once {
				return errWatched
			}
			return s.Flush()
		})
		if errors.Is(err, errWatched) {
			return nil
		}
		return err
	})
}

// errWatched ends a watch that has printed its one change.
var errWatched = errors.New("watched")

// follow tells of what goes wrong on the way, once for each kind.
func follow(ctx context.Context, s *session.Session, space keyspace.Space, key string, w watchFlags,
	tell func(*client.Response) error) error {
	last := ""
	o := client.FollowOptions{
		Recursive: w.recursive, After: w.after,
		Trouble: func(err error) {
			if text := s.Describe(err); text != last {
				fmt.Fprintln(s.Err, "trying again:", text)
				last = text
			}
		},
	}
	options := keyspace.FollowOptions{FollowOptions: o, Strict: w.once, TTLs: s.Format != "simple"}
	return space.Follow(ctx, key, options, func(r *client.Response) error {
		last = ""
		return tell(r)
	})
}

// maxCommands is how many commands of exec-watch run at the same time; further changes wait.
const maxCommands = 64

// ExecWatch runs a program for each change of a key.
func ExecWatch(f *flags.Set) session.Action {
	var w watchFlags
	w.define(f)
	serial := f.Bool("serial", false, "Run one command at a time, in the order of the changes.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) < 2 {
			return exit.Usage("Error:  key and command to exec required")
		}
		if _, err := exec.LookPath(words[1]); err != nil {
			return exit.Usage("Error:  " + err.Error())
		}
		atOnce := maxCommands
		if *serial {
			atOnce = 1
		}
		return session.OnKey(&w.recursive, func(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
			slots := make(chan struct{}, atOnce)
			var running sync.WaitGroup
			defer running.Wait()
			return follow(ctx, s, space, key, w, func(r *client.Response) error {
				if r.Node.Dir {
					fmt.Fprintf(s.Err, "Ignored dir %s change\n", r.Node.Key)
					return nil
				}
				if !wait.Send(ctx, slots, struct{}{}) {
					return context.Cause(ctx)
				}
				running.Go(func() {
					defer func() { <-slots }()
					execute(s.Console, words[1:], r)
				})
				return nil
			})
		})(ctx, s, words)
	}
}

// maxVariable is Linux's limit for an entry of the environment.
const maxVariable = 128 << 10

// execute runs a command that finds the change in its environment.
func execute(con *console.Console, words []string, r *client.Response) {
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(),
		"ETCD_WATCH_ACTION="+r.Action,
		"ETCD_WATCH_MODIFIED_INDEX="+strconv.FormatUint(r.Node.ModifiedIndex, 10),
	)
	for _, v := range []struct{ name, value string }{{"ETCD_WATCH_KEY", r.Node.Key}, {"ETCD_WATCH_VALUE", r.Node.Value}} {
		entry := v.name + "=" + v.value
		if con.Etcdctl || (len(entry) < maxVariable && !strings.Contains(entry, "\x00")) {
			cmd.Env = append(cmd.Env, entry)
			continue
		}
		cmd.Env = slices.DeleteFunc(cmd.Env, func(inherited string) bool { return strings.HasPrefix(inherited, v.name+"=") })
		con.Warn(fmt.Sprintf("%s: the command runs without %s, which cannot hold 128 KiB or a NUL byte",
			keyspace.Printable(r.Node.Key), v.name))
	}
	var ended *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &ended) {
		fmt.Fprintln(con.Err, err)
	}
}
