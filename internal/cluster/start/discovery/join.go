package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap"

	v2 "pando/client"
	"pando/config"
	"pando/internal/host"
	"pando/internal/logging"
	"pando/internal/wait"
)

const (
	firstWait = 2 * time.Second // before a service that could not be reached is asked again; doubled each time
	lastWait  = 64 * time.Second
	// maxSize bounds what is kept of what a service sends. No cluster is as large.
	maxSize   = 1000
	configDir = "_config"
)

// Service is a discovery service's token.
type Service struct {
	URL     string       // of the token's directory
	Proxy   string       // HTTP proxy for the way there, URL or host:port; "" is none
	Network host.Network // is nil except in tests
	Logger  *zap.Logger
}

// Join registers a member and waits until the token has as many as it is for; it returns those, sorted by name. The ID has to be
// the one that the member will have. The error is a *JoinError. With ErrFull nothing was written.
func (s Service) Join(ctx context.Context, id uint64, name string, peerURLs []string) ([]config.Member, error) {
	var pairs []string
	for _, u := range peerURLs {
		pairs = append(pairs, name+"="+u)
	}
	members, err := s.find(ctx, &member{id: strconv.FormatUint(id, 16), value: strings.Join(pairs, ",")})
	if err != nil {
		return nil, &JoinError{err}
	}
	return members, nil
}

// Members waits until the token has as many members as it is for, and registers nobody: for proxies. The error wraps what a
// JoinError does.
func (s Service) Members(ctx context.Context) ([]config.Member, error) {
	members, err := s.find(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("failed to get discovery cluster (%w)", err)
	}
	return members, nil
}

// member is who registers.
type member struct {
	id, value string
	sent      bool // a registration whose answer was lost may have been carried out
	done      bool // it is registered
}

// isLost reports whether a member, unless it is nil, is missing or was changed. Its ID and its name must be those that it knows.
func (m *member) isLost(nodes []node) bool {
	return m != nil && !slices.ContainsFunc(nodes, func(n node) bool { return n.name() == m.id && n.Value == m.value })
}

// retries reports whether another attempt follows an error. A member, unless it is nil, can register
// only once. So after it has tried to, a response that is not the service's does not end the search.
func (m *member) retries(err error) bool {
	if errors.Is(err, errUnreachable) {
		return true
	}
	return m != nil && m.sent && errors.Is(err, ErrBadEndpoint)
}

// search is one search for the members of a token.
type search struct {
	*client
	log  *zap.Logger
	self *member // nil: only looking
}

func (s Service) find(ctx context.Context, self *member) ([]config.Member, error) {
	c, err := newClient(s.URL, s.Proxy, s.Network)
	if err != nil {
		return nil, err
	}
	at := search{client: c, log: s.Logger, self: self}
	for pause := firstWait; ; pause = min(2*pause, lastWait) {
		began := time.Now()
		nodes, err := at.attempt(ctx)
		switch {
		case err == nil && self.isLost(nodes):
			return nil, ErrLost
		case err == nil:
			return parse(nodes)
		case !self.retries(err):
			return nil, err
		case ctx.Err() != nil:
			return nil, ctx.Err()
		}
		if time.Since(began) > pause { // it was there for a while
			pause = firstWait
		}
		s.Logger.Error("discovery: error connecting to "+c.token.Redacted()+", retrying in "+pause.String(), zap.Error(err),
			logging.MarkOmit)
		if !wait.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

// parse makes members of what they registered.
func parse(nodes []node) ([]config.Member, error) {
	var values []string
	for _, n := range nodes {
		values = append(values, n.Value)
	}
	members, err := config.ParseCluster(strings.Join(values, ","))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrInvalidURL, err)
	case len(members) != len(nodes):
		return nil, ErrDuplicateName
	}
	return members, nil
}

// directory is a token's directory at one moment.
type directory struct {
	key   string
	size  int
	nodes []node // the members in the order in which they registered, size at most
	index uint64
}

// attempt goes through the protocol as far as it gets. What it got is kept in self.
func (s search) attempt(ctx context.Context) ([]node, error) {
	d, err := s.look(ctx)
	if err != nil {
		return nil, err
	}
	if s.self != nil && !s.self.done {
		if err := s.register(ctx, d); err != nil {
			return nil, err
		}
		if d, err = s.look(ctx); err != nil {
			return nil, err
		}
	}
	for _, n := range d.nodes {
		s.found(n)
	}
	for len(d.nodes) < d.size {
		s.log.Info(fmt.Sprintf("discovery: found %d peer(s), waiting for %d more", len(d.nodes), d.size-len(d.nodes)))
		if err := s.next(ctx, d); err != nil {
			return nil, err
		}
	}
	s.log.Info(fmt.Sprintf("discovery: found %d needed peer(s)", len(d.nodes)))
	return d.nodes, nil
}

func (s search) found(n node) {
	who := "peer"
	if s.self != nil && n.name() == s.self.id {
		who = "self"
	}
	s.log.Info("discovery: found " + who + " " + n.name() + " in the cluster")
}

// look reads the size and the members. ErrFull: there are as many as there can be, without this one.
func (s search) look(ctx context.Context) (*directory, error) {
	a, err := s.get(ctx, configDir+"/size")
	if err != nil {
		return nil, err
	}
	size, err := strconv.Atoi(a.Node.Value)
	if err != nil || size < 1 || size > maxSize {
		return nil, ErrBadSize
	}
	a, err = s.get(ctx, "")
	if err != nil {
		return nil, err
	}
	d := &directory{key: a.Node.Key, size: size, index: a.index}
	for _, n := range a.Node.Nodes {
		if n.name() != configDir {
			d.nodes = append(d.nodes, n)
		}
	}
	slices.SortStableFunc(d.nodes, func(a, b node) int { return cmp.Compare(a.CreatedIndex, b.CreatedIndex) })
	if len(d.nodes) >= size {
		d.nodes = d.nodes[:size]
		if s.self != nil && !d.has(s.self.id) {
			return nil, ErrFull
		}
	}
	return d, nil
}

func (d *directory) has(name string) bool {
	return slices.ContainsFunc(d.nodes, func(n node) bool { return n.name() == name })
}

// register writes this member into the directory and waits until it can be seen there. Where the answer of an earlier
// attempt was lost, what is found is ours.
func (s search) register(ctx context.Context, d *directory) error {
	if s.self.sent && !s.self.isLost(d.nodes) {
		s.self.done = true
		return nil
	}
	sent := s.self.sent
	s.self.sent = true
	a, err := s.create(ctx, s.self.id, s.self.value)
	switch {
	case err == nil:
		s.self.done = true
		_, err = s.watch(ctx, s.self.id, false, a.Node.CreatedIndex)
		if v2.IsCode(err, v2.CodeCleared) { // so much has happened since that it is surely there
			return nil
		}
		return err
	case v2.IsCode(err, v2.CodeNodeExists) && sent && !d.has(s.self.id): // it came through meanwhile
		return fmt.Errorf("%w: %w", errUnreachable, err)
	case v2.IsCode(err, v2.CodeNodeExists):
		return ErrDuplicateID
	}
	return err
}

// next waits for a change and takes it over. Whatever it is but one more member, the directory is read again.
func (s search) next(ctx context.Context, d *directory) error {
	if d.index == 0 { // a watch would begin in the past, and find members that have been removed since
		return fmt.Errorf("%w for a watch: its response lacks X-Etcd-Index", errUnreachable)
	}
	a, err := s.watch(ctx, "", true, d.index+1)
	if err == nil {
		n := *a.Node
		d.index = n.ModifiedIndex
		if (a.Action == "create" || a.Action == "set") && path.Dir(n.Key) == d.key && !d.has(n.name()) {
			s.found(n)
			d.nodes = append(d.nodes, n)
			return nil
		}
	} else if !v2.IsCode(err, v2.CodeCleared) {
		return err
	}
	now, err := s.look(ctx)
	if err == nil {
		*d = *now
	}
	return err
}
