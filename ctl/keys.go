package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// onKey is an action about one key or, if recursive is set by then, about everything below it.
func onKey(recursive *bool, do func(ctx context.Context, s *session, space keyspace.Space, key string) error) action {
	return func(ctx context.Context, s *session, words []string) error {
		key, err := s.oneKey(words)
		if err != nil {
			return err
		}
		at := target{key: key, typed: words[0], whole: recursive != nil && *recursive}
		return s.on(ctx, at, func(space keyspace.Space) error {
			return do(ctx, s, space, key)
		})
	}
}

// value is the word behind the key or, without one, what is on standard input, to its last byte.
func (s *session) value(words []string) (string, error) {
	if len(words) > 1 {
		return words[1], nil
	}
	text, err := awaitInput(s, func() ([]byte, error) { return io.ReadAll(s.in) })
	if err != nil {
		return "", err
	}
	if len(text) == 0 {
		return "", usage("Error:  value required")
	}
	return string(text), nil
}

// errDirectory is why `get` fails without -r.
var errDirectory = errors.New("is a directory")

func get(f *flags) action {
	var o client.GetOptions
	f.BoolVar(&o.Sorted, "sort", false, "Sort the result.")
	f.BoolVar(&o.Quorum, "quorum", false, "Read what was written last, whichever member answers.")
	f.alias("quorum", "q")
	f.BoolVar(&o.Recursive, "recursive", false, "Print KEY<TAB>VALUE of everything in a directory.")
	f.alias("recursive", "r")
	waits := f.Bool("wait", false, "If the key does not exist, wait until it does.")
	read := onKey(&o.Recursive, func(ctx context.Context, s *session, space keyspace.Space, key string) error {
		if o.Recursive {
			return s.getBelow(ctx, space, key, o)
		}
		r, err := space.Get(ctx, key, o)
		if err != nil {
			return err
		}
		return s.printValue(r)
	})
	return func(ctx context.Context, s *session, words []string) error {
		switch {
		case *waits && s.v3:
			return notWithV3("--wait", "use `pando watch --v3`")
		case *waits && (o.Recursive || s.at != nil):
			return usage("Error:  --wait is for the present value of one key, not for -r or --at")
		case *waits:
			return s.getWaiting(ctx, words, o)
		}
		return read(ctx, s, words)
	}
}

// printValue prints the result of `get`, and refuses a directory.
func (s *session) printValue(r *client.Response) (err error) {
	switch {
	case !r.Node.Dir:
		s.verbatim(func() { err = s.print(r) })
		return err
	case r.Node.Key == "" && !s.etcdctl: // the root has no name in etcd's answers
		r.Node.Key = "/"
	}
	return &failure{status: statusUsage, text: s.shown(r.Node.Key) + ": is a directory", cause: errDirectory}
}

func (s *session) getBelow(ctx context.Context, space keyspace.Space, dir string, o client.GetOptions) error {
	l, err := s.read(ctx, space, dir, keyspace.ReadOptions{GetOptions: o, TTLs: s.output != "simple"})
	switch {
	case err != nil:
		return err
	case !l.Node.Dir || s.output != "simple":
		return s.printListing(l, l.Sorted)
	case l.Self != nil:
		fmt.Fprintf(s.out, "%s\t%s\n", s.shown(l.Self.Key), s.shownValue(l.Self.Value))
	}
	for e, err := range l.Below {
		if err == nil && !e.Dir {
			_, err = fmt.Fprintf(s.out, "%s\t%s\n", s.shown(e.Key), s.shownValue(e.Value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// oneLine keeps a value within its column of `get -r`.
var oneLine = strings.NewReplacer("\\", `\\`, "\n", `\n`, "\t", `\t`)

func set(f *flags) action {
	ttl := f.ttl()
	withValue := f.String("swap-with-value", "", "Write only if this is the `value` now.")
	withIndex := f.Uint64("swap-with-index", 0, "Write only if this is the modified `index` now.")
	return func(ctx context.Context, s *session, words []string) error {
		return s.write(ctx, words, client.SetOptions{TTL: time.Duration(*ttl), PrevValue: *withValue, PrevIndex: *withIndex})
	}
}

func mk(f *flags) action {
	ttl := f.ttl()
	inOrder := f.Bool("in-order", false, "Make a key in the directory KEY, named so that it comes after those before it.")
	return func(ctx context.Context, s *session, words []string) error {
		if !*inOrder {
			return s.write(ctx, words, client.SetOptions{TTL: time.Duration(*ttl), Exist: client.Absent})
		}
		if s.v3 {
			return notWithV3("--in-order", "the server does not generate key names")
		}
		return s.writeWith(ctx, words, func(space keyspace.Space, key, value string) (*client.Response, error) {
			return space.(*keyspace.V2).CreateInOrder(ctx, key, value, time.Duration(*ttl))
		})
	}
}

func update(f *flags) action {
	ttl := f.ttl()
	return func(ctx context.Context, s *session, words []string) error {
		return s.write(ctx, words, client.SetOptions{TTL: time.Duration(*ttl), Exist: client.Present})
	}
}

func (s *session) write(ctx context.Context, words []string, o client.SetOptions) error {
	return s.writeWith(ctx, words, func(space keyspace.Space, key, value string) (*client.Response, error) {
		return space.Set(ctx, key, value, o)
	})
}

func (s *session) writeWith(ctx context.Context, words []string,
	do func(space keyspace.Space, key, value string) (*client.Response, error)) error {
	key, err := s.oneKey(words)
	if err != nil {
		return err
	}
	value, err := s.value(words)
	if err != nil {
		return err
	}
	return s.on(ctx, target{key: key}, func(space keyspace.Space) error {
		r, err := do(space, key, value)
		if err != nil {
			return err
		}
		return s.print(r)
	})
}

func mkdir(f *flags) action     { return writeDir(f, client.Absent) }
func setdir(f *flags) action    { return writeDir(f, client.Whatever) }
func updatedir(f *flags) action { return writeDir(f, client.Present) }

func writeDir(f *flags, exist client.Exist) action {
	ttl := f.ttl()
	return onKey(nil, func(ctx context.Context, s *session, space keyspace.Space, key string) error {
		r, err := space.Set(ctx, key, "", client.SetOptions{Dir: true, Exist: exist, TTL: time.Duration(*ttl)})
		if err != nil {
			return err
		}
		return s.printDir(r)
	})
}

func rm(f *flags) action {
	var o client.DeleteOptions
	f.BoolVar(&o.Dir, "dir", false, "Remove an empty directory, or a key.")
	f.BoolVar(&o.Recursive, "recursive", false, "Remove a directory with everything in it.")
	f.alias("recursive", "r")
	f.StringVar(&o.PrevValue, "with-value", "", "Remove only if this is the `value` now.")
	f.Uint64Var(&o.PrevIndex, "with-index", 0, "Remove only if this is the modified `index` now.")
	return func(ctx context.Context, s *session, words []string) error {
		switch {
		case s.v3 && o.Dir:
			return notWithV3("--dir", "there are no empty directories; -r removes the keys below a name")
		case s.v3 && o.Recursive && (o.PrevValue != "" || o.PrevIndex != 0):
			return usage("Error:  --with-value and --with-index are for one key, not for -r")
		}
		return remove(&o)(ctx, s, words)
	}
}

func rmdir(*flags) action {
	return remove(&client.DeleteOptions{Dir: true})
}

func remove(o *client.DeleteOptions) action {
	return onKey(&o.Recursive, func(ctx context.Context, s *session, space keyspace.Space, key string) error {
		r, err := space.Delete(ctx, key, *o)
		if err != nil {
			return err
		}
		if r.Node.Dir {
			return s.printDir(r)
		}
		return s.print(r)
	})
}

func ls(f *flags) action {
	var o client.GetOptions
	f.BoolVar(&o.Sorted, "sort", false, "Sort the result.")
	f.BoolVar(&o.Recursive, "recursive", false, "List everything below.")
	f.alias("recursive", "r")
	f.BoolVar(&o.Quorum, "quorum", false, "Read what was written last, whichever member answers.")
	f.alias("quorum", "q")
	slash := f.Bool("p", false, "Append a slash to directories.")
	return func(ctx context.Context, s *session, words []string) error {
		dir, simple := s.oneDir(words), s.output == "simple"
		return s.on(ctx, target{key: dir, whole: true}, func(space keyspace.Space) error {
			l, err := s.read(ctx, space, dir, keyspace.ReadOptions{GetOptions: o, NoValues: simple, TTLs: !simple})
			switch {
			case err != nil:
				return err
			case !simple:
				node := func(e keyspace.Entry) (*client.Node, bool) { return e.Node, true }
				return s.printListing(l, keyspace.Map(l.Below, node))
			case !l.Node.Dir:
				fmt.Fprintln(s.out, s.shown(l.Node.Key))
			}
			return s.printNames(l, *slash)
		})
	}
}

// printNames prints a v3 name once that is both a key and a directory, unless a slash tells them apart.
func (s *session) printNames(l *keyspace.Listing, slash bool) error {
	for e, err := range l.Below {
		switch {
		case err != nil:
		case e.Dir && (slash || strings.HasSuffix(e.Key, "/")): // without it, /a// would pass for /a/
			_, err = fmt.Fprintln(s.out, s.shown(e.Key)+"/")
		case !e.Twin:
			_, err = fmt.Fprintln(s.out, s.shown(e.Key))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
