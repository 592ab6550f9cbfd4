package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"pando/client"
	"pando/config"
	"pando/internal/cli/keyspace"
)

// target is what a command is about. It decides what the other API is asked for a hint.
type target struct {
	key   string // "": no keys
	whole bool   // the command takes everything below the key
	// first makes the hint come before the command, which will take over the terminal.
	first bool
	past  bool   // the command reads the past, even without --at
	both  bool   // the command uses both APIs, so a hint would be about its own writes
	auth  bool   // the user should learn if the other API has no authentication
	typed string // the key as it was typed, which is its name in v3
}

// on calls do with the keys of the cluster, in the API that --v3 chooses.
func (s *session) on(ctx context.Context, at target, do func(keyspace.Space) error) error {
	c, err := s.newClient()
	if err != nil {
		return err
	}
	return s.through(ctx, c, true, at, s.atMoment(ctx, c, do))
}

// through is on for any cluster. With sync it asks for the members, unless --no-sync was given.
func (s *session) through(ctx context.Context, c *client.Client, sync bool, at target,
	do func(keyspace.Space) error) (err error) {
	if at.auth && !s.etcdctl {
		defer s.hintAtOpenAPI(ctx, c.Config(), &err)
	}
	defer s.hint(ctx, c, at)(&err)
	if !s.v3 {
		if sync {
			if err := s.sync(ctx, c); err != nil {
				return err
			}
		}
		return do(s.v2Space(c))
	}
	space, err := s.v3Space(c)
	if err != nil {
		return err
	}
	defer space.Close()
	if sync && !s.noSync {
		if err := space.Sync(ctx); err != nil {
			return noContact(err)
		}
		if s.at != nil || at.past {
			// Times and the TTLs of shared keys are asked for over HTTP, and each member has its own past.
			_, _ = c.Sync(ctx) // without the others, the command says what it cannot do
		}
	}
	return do(space)
}

func (s *session) v2Space(c *client.Client) keyspace.Space {
	return &keyspace.V2{Client: c, Warn: s.warn}
}

// v3Space speaks v3 with the endpoints, certificates and password of a client.
func (s *session) v3Space(c *client.Client) (*keyspace.V3, error) {
	cfg := c.Config()
	if s.debug {
		cfg.Trace = func(_, call, about string) { fmt.Fprintln(s.err, "v3 call:", call, about) }
	}
	return keyspace.NewV3(cfg, s.warn)
}

// warn prints a warning, unless it is the same as the last one.
func (s *session) warn(text string) {
	if last := s.warned.Swap(&text); last == nil || *last != text {
		fmt.Fprintln(s.err, "warning:", text)
	}
}

// whyNoV3 refuses --v3 for a command that does not take it.
func whyNoV3(cmd *command) error {
	switch {
	case strings.HasSuffix(cmd.name, "dir") || cmd.name == "prune":
		return errors.New("--v3: the v3 API has no directories, only keys with slashes in them")
	case cmd.name == "lock" || cmd.name == "elect":
		return fmt.Errorf("--v3: for the v3 API use ETCDCTL_API=3 etcdctl %s", cmd.name)
	}
	return fmt.Errorf("--v3: %s is not about the keys or users of one API; omit the flag", cmd.name)
}

// notWithV3 refuses a flag that means nothing in the v3 API.
func notWithV3(flag, why string) error {
	return usage("Error:  " + flag + " does not go with --v3: " + why)
}

// keyName is the key that a word names. v3 keys are taken as they are typed.
func (s *session) keyName(word string) string {
	if s.v3 {
		return word
	}
	return slashed(word)
}

// cleanName is keyName for commands that compare names.
func (s *session) cleanName(word string) string {
	if s.v3 {
		return word
	}
	return path.Clean(slashed(word))
}

func slashed(key string) string { return "/" + strings.TrimLeft(key, "/") }

// oneKey is the key that a command is about.
func (s *session) oneKey(words []string) (string, error) {
	if len(words) == 0 || s.keyName(words[0]) == "" {
		return "", usage("Error:  key required")
	}
	return s.keyName(words[0]), nil
}

// oneDir is the directory that a command is about: the root, unless it names one.
func (s *session) oneDir(words []string) string {
	if len(words) == 0 {
		return keyspace.Root
	}
	return cmp.Or(s.keyName(words[0]), keyspace.Root)
}

// shown is a key as it is printed.
func (s *session) shown(key string) string {
	switch {
	case s.escaped:
		return cell(key, "")
	case s.v3:
		return keyspace.Printable(key)
	}
	return key
}

// shownValue is a value as it is printed beside its key.
func (s *session) shownValue(value string) string {
	if s.escaped {
		return cell(value, "")
	}
	return oneLine.Replace(value)
}

// remote reads http://A:2379,http://B:2379/DIR. The directory is "" if there is none. A v3 directory
// without a leading slash is written ?dir=NAME.
func (s *session) remote(text string) (c *client.Client, dir string, err error) {
	named := ""
	if before, name, found := strings.Cut(text, "?dir="); found && s.v3 {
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
	if dir != "" {
		dir = s.cleanName("/" + dir)
	}
	c, err = s.clientOf(endpoints)
	return c, cmp.Or(named, dir), err
}

// withoutPasswords is a list of URLs as a message may repeat it.
func withoutPasswords(urls string) string {
	return regexp.MustCompile(`((?:^|,|//)[^:/,@]*):[^/]*@`).ReplaceAllString(config.Redacted(urls), "$1:xxxxx@")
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

// everything reads a directory as commands do that must miss nothing.
func everything() keyspace.ReadOptions {
	return keyspace.ReadOptions{
		GetOptions: client.GetOptions{Recursive: true, Sorted: true, Quorum: true, Hidden: true},
	}
}

// everythingSpilled is everything for a command that needs only the streams of the listing.
func everythingSpilled() keyspace.ReadOptions {
	o := everything()
	o.Spill = true
	return o
}

// read lists a directory, and notes for the hint whether there was nothing.
func (s *session) read(ctx context.Context, space keyspace.Space, dir string,
	o keyspace.ReadOptions) (*keyspace.Listing, error) {
	l, err := space.Read(ctx, dir, o)
	s.foundNothing = err == nil && l.Count == 0
	return l, err
}

// readOrNothing is the sorted nodes of a directory, which need not exist.
func readOrNothing(ctx context.Context, space keyspace.Space, dir string,
	o keyspace.ReadOptions) (keyspace.Nodes, error) {
	l, err := space.Read(ctx, dir, o)
	if client.IsCode(err, client.CodeKeyNotFound) {
		return keyspace.Each[*client.Node](nil), nil
	}
	if err != nil {
		return nil, err
	}
	return l.Sorted, nil
}

// moved is sorted nodes in another directory.
func (s *session) moved(nodes keyspace.Nodes, from, to string) keyspace.Nodes {
	if s.v3 {
		return keyspace.Moved(nodes, from, to)
	}
	return keyspace.Map(nodes, func(n *client.Node) (*client.Node, bool) { return s.movedNode(n, from, to), true })
}

func (s *session) movedNode(n *client.Node, from, to string) *client.Node {
	moved := *n
	moved.Key, moved.Nodes = s.cleanName(keyspace.Move(n.Key, from, to)), nil
	moved.TTL = keyspace.TTLOfCopy(n)
	return &moved
}

// leavesFirst is sorted nodes in an order in which they can be removed.
func leavesFirst(space keyspace.Space, nodes keyspace.Nodes) (keyspace.Nodes, error) {
	if space.Flat() {
		return nodes, nil
	}
	all, err := keyspace.Collect(nodes)
	slices.Reverse(all)
	return keyspace.Each(all), err
}
