// Package keycmd has the commands for single keys: reading, writing, watching and editing them, and
// holding them as locks. It reaches the cluster only through a session. Edit, ExecWatch, Lock and Elect
// start other programs, which write to the standard streams without the console.
package keycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
)

// The limits of a value on standard input keep an endless input from using up the memory.
const (
	maxInputV2 = 12 << 20 // no setting of Pando or etcd admits so much
	maxInputV3 = 32 << 20 // Pando stops at 10 MiB, but etcd only warns of a higher --max-request-bytes
)

// readValue is the word behind the key or, without one, what is on standard input, to its last byte.
func readValue(s *session.Session, words []string) (string, error) {
	if len(words) > 1 {
		return words[1], nil
	}
	limit := maxInputV2
	if s.V3 {
		limit = maxInputV3
	}
	text, err := session.AwaitInput(s, func() ([]byte, error) { return io.ReadAll(io.LimitReader(s.In, int64(limit)+1)) })
	if err != nil {
		return "", err
	}
	if len(text) > limit {
		return "", exit.Failed(fmt.Errorf("standard input is too large for a value: the limit is %d MiB", limit>>20))
	}
	if len(text) == 0 {
		return "", exit.Usage("Error:  value required")
	}
	return string(text), nil
}

// ErrDirectory is why `get` fails without -r.
var ErrDirectory = errors.New("is a directory")

// Get prints a value, or with -r all values in a directory.
func Get(f *flags.Set) session.Action {
	var o client.GetOptions
	f.BoolVar(&o.Sorted, "sort", false, "Sort the result.")
	f.BoolVar(&o.Quorum, "quorum", false, "Read what was written last, whichever member answers.")
	f.Alias("quorum", "q")
	f.BoolVar(&o.Recursive, "recursive", false, "Print KEY<TAB>VALUE of everything in a directory.")
	f.Alias("recursive", "r")
	waits := f.Bool("wait", false, "If the key does not exist, wait until it does.")
	read := session.OnKey(&o.Recursive, func(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
		if o.Recursive {
			return getBelow(ctx, s, space, key, o)
		}
		r, err := space.Get(ctx, key, o)
		if err != nil {
			return err
		}
		return printValue(s.Console, r)
	})
	return func(ctx context.Context, s *session.Session, words []string) error {
		switch {
		case *waits && s.V3:
			return session.NotWithV3("--wait", "use `pando watch --v3`")
		case *waits && (o.Recursive || s.At != nil):
			return exit.Usage("Error:  --wait is for the present value of one key, not for -r or --at")
		case *waits:
			return getWaiting(ctx, s, words, o)
		}
		return read(ctx, s, words)
	}
}

// printValue prints the result of `get`, and refuses a directory.
func printValue(con *console.Console, r *client.Response) (err error) {
	switch {
	case !r.Node.Dir:
		con.Verbatim(func() { err = printResponse(con, r) })
		return err
	case r.Node.Key == "" && !con.Etcdctl: // the root has no name in etcd's answers
		r.Node.Key = "/"
	}
	return &exit.Error{Status: exit.StatusUsage, Text: con.FormatKey(r.Node.Key) + ": is a directory", Cause: ErrDirectory}
}

func getBelow(ctx context.Context, s *session.Session, space keyspace.Space, dir string, o client.GetOptions) error {
	l, err := s.ReadDir(ctx, space, dir, keyspace.ReadOptions{GetOptions: o, TTLs: s.Format != "simple"})
	switch {
	case err != nil:
		return err
	case !l.Node.Dir || s.Format != "simple":
		return printListing(s.Console, l, l.Sorted)
	case l.Self != nil:
		fmt.Fprintf(s.Out, "%s\t%s\n", s.FormatKey(l.Self.Key), s.FormatValue(l.Self.Value))
	}
	for e, err := range l.Below {
		if err == nil && !e.Dir {
			_, err = fmt.Fprintf(s.Out, "%s\t%s\n", s.FormatKey(e.Key), s.FormatValue(e.Value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Set writes a value.
func Set(f *flags.Set) session.Action {
	ttl := f.TTL()
	withValue := f.String("swap-with-value", "", "Write only if this is the `value` now.")
	withIndex := f.Uint64("swap-with-index", 0, "Write only if this is the modified `index` now.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		return write(ctx, s, words, client.SetOptions{TTL: time.Duration(*ttl), PrevValue: *withValue, PrevIndex: *withIndex})
	}
}

// Mk writes a value if the key does not exist.
func Mk(f *flags.Set) session.Action {
	ttl := f.TTL()
	inOrder := f.Bool("in-order", false, "Make a key in the directory KEY, named so that it comes after those before it.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if !*inOrder {
			return write(ctx, s, words, client.SetOptions{TTL: time.Duration(*ttl), Exist: client.Absent})
		}
		if s.V3 {
			return session.NotWithV3("--in-order", "the server does not generate key names")
		}
		return writeWith(ctx, s, words, func(space keyspace.Space, key, value string) (*client.Response, error) {
			return space.(*keyspace.V2).CreateInOrder(ctx, key, value, time.Duration(*ttl))
		})
	}
}

// Update writes a value if the key exists.
func Update(f *flags.Set) session.Action {
	ttl := f.TTL()
	return func(ctx context.Context, s *session.Session, words []string) error {
		return write(ctx, s, words, client.SetOptions{TTL: time.Duration(*ttl), Exist: client.Present})
	}
}

func write(ctx context.Context, s *session.Session, words []string, o client.SetOptions) error {
	return writeWith(ctx, s, words, func(space keyspace.Space, key, value string) (*client.Response, error) {
		return space.Set(ctx, key, value, o)
	})
}

func writeWith(ctx context.Context, s *session.Session, words []string,
	do func(space keyspace.Space, key, value string) (*client.Response, error)) error {
	key, err := s.KeyArg(words)
	if err != nil {
		return err
	}
	value, err := readValue(s, words)
	if err != nil {
		return err
	}
	return s.WithSpace(ctx, session.Target{Key: key}, func(space keyspace.Space) error {
		r, err := do(space, key, value)
		if err != nil {
			return err
		}
		return printResponse(s.Console, r)
	})
}

// Mkdir creates a directory if the name is free.
func Mkdir(f *flags.Set) session.Action { return writeDir(f, client.Absent) }

// Setdir creates a directory, also in place of a key.
func Setdir(f *flags.Set) session.Action { return writeDir(f, client.Whatever) }

// Updatedir changes a directory's TTL.
func Updatedir(f *flags.Set) session.Action { return writeDir(f, client.Present) }

func writeDir(f *flags.Set, exist client.Exist) session.Action {
	ttl := f.TTL()
	return session.OnKey(nil, func(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
		if exist == client.Present && !s.Etcdctl {
			if err := requireDir(ctx, s, space, key); err != nil {
				return err
			}
		}
		r, err := space.Set(ctx, key, "", client.SetOptions{Dir: true, Exist: exist, TTL: time.Duration(*ttl)})
		if err != nil {
			return err
		}
		return printDir(s.Console, r)
	})
}

// requireDir refuses a key, whose value the update of a directory would erase. It asks with a swap
// that cannot succeed, because a read needs another right and lists the whole directory.
func requireDir(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
	_, err := space.Set(ctx, key, "", client.SetOptions{PrevIndex: math.MaxInt64})
	switch {
	case client.IsCode(err, client.CodeNotFile):
		return nil
	case client.IsCode(err, client.CodeTestFailed):
		return fmt.Errorf("%s is a key, not a directory. To change its TTL, use `pando update --ttl` with its value",
			s.FormatKey(key))
	}
	return err
}

// Rm removes a key or a directory.
func Rm(f *flags.Set) session.Action {
	var o client.DeleteOptions
	f.BoolVar(&o.Dir, "dir", false, "Remove an empty directory, or a key.")
	f.BoolVar(&o.Recursive, "recursive", false, "Remove a directory with everything in it.")
	f.Alias("recursive", "r")
	f.StringVar(&o.PrevValue, "with-value", "", "Remove only if this is the `value` now.")
	f.Uint64Var(&o.PrevIndex, "with-index", 0, "Remove only if this is the modified `index` now.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		switch {
		case s.V3 && o.Dir:
			return session.NotWithV3("--dir", "there are no empty directories; -r removes the keys below a name")
		case s.V3 && o.Recursive && (o.PrevValue != "" || o.PrevIndex != 0):
			return exit.Usage("Error:  --with-value and --with-index are for one key, not for -r")
		case !s.V3 && o.Recursive && len(words) > 0: // Delete will get the key without its dots
			if err := endpoint.CheckRecursiveDelete(words[0]); err != nil {
				return exit.Failed(err)
			}
		}
		return remove(&o)(ctx, s, words)
	}
}

// Rmdir removes an empty directory or a key.
func Rmdir(*flags.Set) session.Action {
	return remove(&client.DeleteOptions{Dir: true})
}

func remove(o *client.DeleteOptions) session.Action {
	return session.OnKey(&o.Recursive, func(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
		if !s.Etcdctl { // without the final slash, a right to /app/* does not cover "/app/$UNSET"
			key = s.CleanName(key)
		}
		r, err := space.Delete(ctx, key, *o)
		if err != nil {
			return err
		}
		if r.Node.Dir {
			return printDir(s.Console, r)
		}
		return printResponse(s.Console, r)
	})
}

// Ls lists a directory.
func Ls(f *flags.Set) session.Action {
	var o client.GetOptions
	f.BoolVar(&o.Sorted, "sort", false, "Sort the result.")
	f.BoolVar(&o.Recursive, "recursive", false, "List everything below.")
	f.Alias("recursive", "r")
	f.BoolVar(&o.Quorum, "quorum", false, "Read what was written last, whichever member answers.")
	f.Alias("quorum", "q")
	slash := f.Bool("p", false, "Append a slash to directories.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		dir, simple := s.DirArg(words), s.Format == "simple"
		return s.WithSpace(ctx, session.Target{Key: dir, Whole: true}, func(space keyspace.Space) error {
			l, err := s.ReadDir(ctx, space, dir, keyspace.ReadOptions{GetOptions: o, NoValues: simple, TTLs: !simple})
			switch {
			case err != nil:
				return err
			case !simple:
				node := func(e keyspace.Entry) (*client.Node, bool) { return e.Node, true }
				return printListing(s.Console, l, keyspace.Map(l.Below, node))
			case !l.Node.Dir:
				fmt.Fprintln(s.Out, s.FormatKey(l.Node.Key))
			}
			return printNames(s.Console, l, *slash)
		})
	}
}

// printNames prints a v3 name once that is both a key and a directory, unless a slash tells them apart.
func printNames(con *console.Console, l *keyspace.Listing, slash bool) error {
	for e, err := range l.Below {
		switch {
		case err != nil:
		case e.Dir && (slash || strings.HasSuffix(e.Key, "/")): // without it, /a// would pass for /a/
			_, err = fmt.Fprintln(con.Out, con.FormatKey(e.Key)+"/")
		case !e.Twin:
			_, err = fmt.Fprintln(con.Out, con.FormatKey(e.Key))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
