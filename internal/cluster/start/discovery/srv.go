package discovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/network/urls"
)

// lookupTimeout bounds all questions to the name server together.
const lookupTimeout = 30 * time.Second

// DNS is a domain whose SRV records name the members of a cluster.
type DNS struct {
	Domain string
	Suffix string // of the service's name: _etcd-server-SUFFIX; "" is none
	// Founding says that the caller bootstraps a cluster. With a part of the members, it would
	// bootstrap a second cluster beside the others'.
	Founding bool
	Logger   *zap.Logger
}

// Members asks for both kinds of records, https and http, and returns what either has, sorted by name
// (docs/dev/spec/server.md, section 4). The entry that resolves to one of the peer URLs gets the name; the others
// are numbered. A proxy has neither. It is an error if neither kind of record is there, or if a peer URL cannot
// be resolved. A founding member also needs an answer to the look-up of each host, and most of the hosts.
func (d DNS) Members(ctx context.Context, name string, peerURLs []string) ([]config.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	own, err := resolveURLs(ctx, peerURLs)
	if err != nil {
		return nil, fmt.Errorf("error setting up initial cluster: couldn't resolve an own peer URL during SRV discovery: %w", err)
	}
	s := &srv{DNS: d, name: name, own: own}
	secure := s.ask(ctx, "etcd-server-ssl", "https")
	plain := s.ask(ctx, "etcd-server", "http")
	if secure != nil && plain != nil {
		return nil, fmt.Errorf("error setting up initial cluster: SRV discovery failed: too many errors querying DNS SRV records: %w; %w", secure, plain)
	}
	if err := s.checkComplete(); err != nil && d.Founding {
		return nil, fmt.Errorf("error setting up initial cluster: %w. Start this member again when DNS has all members", err)
	}
	members, err := config.ParseCluster(strings.Join(s.pairs, ","))
	if err != nil {
		return nil, fmt.Errorf("error setting up initial cluster: %w", err)
	}
	return members, nil
}

// srv gathers the entries of both kinds.
type srv struct {
	DNS
	name   string
	own    []string // addresses
	pairs  []string // NAME=URL
	number int      // of the next that is not this member

	missing []string // the hosts that DNS does not know
	failed  error    // of the hosts' look-ups that DNS has not answered
}

// checkComplete fails unless the pairs are the whole cluster, apart from a few stale records.
func (s *srv) checkComplete() error {
	if s.failed != nil {
		return fmt.Errorf("SRV discovery failed: %w", s.failed)
	}
	if len(s.missing) >= len(s.pairs) {
		return fmt.Errorf("%d of the %d hosts in the SRV records do not resolve (%s)",
			len(s.missing), len(s.missing)+len(s.pairs), strings.Join(s.missing, ", "))
	}
	return nil
}

func (s *srv) ask(ctx context.Context, service, scheme string) error {
	if s.Suffix != "" {
		service += "-" + s.Suffix
	}
	_, records, err := net.DefaultResolver.LookupSRV(ctx, service, "tcp", s.Domain)
	if err != nil {
		return fmt.Errorf("error querying DNS SRV records for _%s: %w", service, err)
	}
	for _, r := range records {
		target, port := strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port))
		host := net.JoinHostPort(target, port)
		addresses, err := resolve(ctx, target, port)
		if err != nil {
			s.leaveOut(host, err)
			continue
		}
		s.pairs = append(s.pairs, s.nameFor(addresses)+"="+scheme+"://"+host)
		s.Logger.Info("discovery: got bootstrap from DNS for " + service + " at " + scheme + "://" + host)
	}
	return nil
}

func (s *srv) leaveOut(host string, why error) {
	s.Logger.Warn("discovery: couldn't resolve host "+host+" during SRV discovery", zap.Error(why))
	if lookup, ok := errors.AsType[*net.DNSError](why); ok && lookup.IsNotFound {
		s.missing = append(s.missing, host)
	} else {
		s.failed = errors.Join(s.failed, why)
	}
}

func (s *srv) nameFor(addresses []string) string {
	if slices.ContainsFunc(addresses, func(a string) bool { return slices.Contains(s.own, a) }) {
		return s.name
	}
	for {
		number := strconv.Itoa(s.number)
		s.number++
		if number != s.name {
			return number
		}
	}
}

func resolveURLs(ctx context.Context, list []string) ([]string, error) {
	var all []string
	for _, text := range list {
		u, err := url.Parse(text)
		if err != nil {
			return nil, err
		}
		addresses, err := resolve(ctx, u.Hostname(), u.Port())
		if err != nil {
			return nil, err
		}
		all = append(all, addresses...)
	}
	return all, nil
}

// resolve returns all addresses of host:port.
func resolve(ctx context.Context, host, port string) ([]string, error) {
	all, err := urls.Resolve(ctx, host)
	for i, ip := range all {
		all[i] = net.JoinHostPort(ip, port)
	}
	return all, err
}
