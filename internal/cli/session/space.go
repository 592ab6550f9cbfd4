package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"pando/client"
	"pando/config"
	"pando/internal/cli/exit"
	"pando/internal/cli/keyspace"
	"pando/internal/network/endpoint"
)

// Target is what a command is about. It decides what the other API is asked for a hint.
type Target struct {
	Key   string // "": no keys
	Whole bool   // the command takes everything below the key
	// First makes the hint come before the command, which will take over the terminal.
	First bool
	Past  bool   // the command reads the past, even without --at
	Both  bool   // the command uses both APIs, so a hint would be about its own writes
	Auth  bool   // the user should learn if the other API has no authentication
	typed string // the key as it was typed, which is its name in v3
}

// WithSpace calls do with the keys of the cluster, in the API that --v3 chooses. With --at, do reads
// the keys as they were at that moment.
func (s *Session) WithSpace(ctx context.Context, at Target, do func(keyspace.Space) error) error {
	c, err := s.NewClient()
	if err != nil {
		return err
	}
	return s.WithSpaceOf(ctx, c, true, at, func(space keyspace.Space) error {
		if s.At == nil {
			return do(space)
		}
		then, err := s.At.Of(ctx, space, c)
		if err != nil {
			return err
		}
		return do(then)
	})
}

// WithSpaceOf is WithSpace for any cluster, but does not apply --at. With sync it asks for the members,
// unless --no-sync was given.
func (s *Session) WithSpaceOf(ctx context.Context, c *client.Client, sync bool, at Target,
	do func(keyspace.Space) error) (err error) {
	if at.Auth && !s.Etcdctl {
		defer s.hintAtOpenAPI(ctx, c.Config(), &err)
	}
	defer s.HintAtOtherAPI(ctx, c, at)(&err)
	if !s.V3 {
		if sync {
			if err := s.Sync(ctx, c); err != nil {
				return err
			}
		}
		return do(s.V2Space(c))
	}
	space, err := s.V3Space(c)
	if err != nil {
		return err
	}
	defer space.Close()
	if sync && !s.NoSync {
		if err := space.Sync(ctx); err != nil {
			return exit.NoContact(err)
		}
		if s.At != nil || at.Past {
			// Times and the TTLs of shared keys are asked for over HTTP, and each member has its own past.
			_, _ = c.Sync(ctx) // without the others, the command says what it cannot do
		}
	}
	return do(space)
}

// V2Space returns the v2 keys of a client's cluster.
func (s *Session) V2Space(c *client.Client) keyspace.Space {
	return &keyspace.V2{Client: c, Warn: s.Warn}
}

// V3Space speaks v3 with the endpoints, certificates and password of a client.
func (s *Session) V3Space(c *client.Client) (*keyspace.V3, error) {
	cfg := c.Config()
	if s.debug {
		cfg.Trace = func(_, call, about string) { fmt.Fprintln(s.Err, "v3 call:", call, about) }
	}
	return keyspace.NewV3(cfg, s.Warn)
}

// NotWithV3 refuses a flag that means nothing in the v3 API.
func NotWithV3(flag, why string) error {
	return exit.Usage("Error:  " + flag + " does not go with --v3: " + why)
}

// KeyName is the key that a word names. v3 keys are taken as they are typed.
func (s *Session) KeyName(word string) string {
	if s.V3 {
		return word
	}
	return endpoint.CleanKey(word)
}

// CleanName is KeyName for commands that compare names. A v2 key loses its final slash.
func (s *Session) CleanName(word string) string {
	if s.V3 {
		return word
	}
	return endpoint.KeyName(word)
}

// KeyArg returns the key that the first argument names.
func (s *Session) KeyArg(words []string) (string, error) {
	if len(words) == 0 || s.KeyName(words[0]) == "" {
		return "", exit.Usage("Error:  key required")
	}
	return s.KeyName(words[0]), nil
}

// DirArg returns the directory that the first argument names, or else the root.
func (s *Session) DirArg(words []string) string {
	if len(words) == 0 {
		return keyspace.Root
	}
	return cmp.Or(s.KeyName(words[0]), keyspace.Root)
}

// Remote reads http://A:2379,http://B:2379/DIR. The directory is "" if there is none. A v3 directory
// without a leading slash is written ?dir=NAME.
func (s *Session) Remote(text string) (c *client.Client, dir string, err error) {
	named := ""
	if before, name, found := strings.Cut(text, "?dir="); found && s.V3 {
		if named, err = url.PathUnescape(name); err != nil {
			return nil, "", err
		}
		text = before
	}
	hosts, dir := cutPath(text)
	endpoints := config.SplitList(hosts)
	if len(endpoints) == 0 {
		return nil, "", errors.New("there is no URL in it")
	}
	if cutsPassword(endpoints[len(endpoints)-1], dir) { // any other error would quote that part
		return nil, "", errors.New("it is not a URL; percent-encode special characters in its password")
	}
	if dir != "" {
		dir = s.CleanName("/" + dir)
	}
	c, err = s.clientOf(endpoints)
	return c, cmp.Or(named, dir), err
}

// cutsPassword reports whether the slash before dir seems to lie in a URL's password.
func cutsPassword(endpoint, dir string) bool {
	if !strings.Contains(dir, "@") {
		return false
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "http://" + endpoint
	}
	_, err := url.Parse(endpoint)
	return err != nil
}

// cutPath splits a list of URLs at the slash that begins the path of the last one.
func cutPath(text string) (hosts, dir string) {
	for i := range len(text) {
		inScheme := strings.HasSuffix(text[:i], ":") || strings.HasSuffix(text[:i], ":/")
		if text[i] == '/' && !inScheme && !strings.HasPrefix(text[i:], "/,") {
			return text[:i], text[i+1:]
		}
	}
	return text, ""
}

// ReadDir lists a directory, and notes for the hint whether there was nothing.
func (s *Session) ReadDir(ctx context.Context, space keyspace.Space, dir string,
	o keyspace.ReadOptions) (*keyspace.Listing, error) {
	l, err := space.Read(ctx, dir, o)
	s.foundNothing = err == nil && l.Count == 0
	return l, err
}

// OnKey is an action about one key or, if recursive is set by then, about everything below it.
func OnKey(recursive *bool, do func(ctx context.Context, s *Session, space keyspace.Space, key string) error) Action {
	return func(ctx context.Context, s *Session, words []string) error {
		key, err := s.KeyArg(words)
		if err != nil {
			return err
		}
		at := Target{Key: key, typed: words[0], Whole: recursive != nil && *recursive}
		return s.WithSpace(ctx, at, func(space keyspace.Space) error {
			return do(ctx, s, space, key)
		})
	}
}
