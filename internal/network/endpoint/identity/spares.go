package identity

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"pando/internal/network/endpoint"
)

// place is where a URL leads. All names of the usual loopback address are one place.
type place struct {
	scheme, host, port, path string
	loopback                 bool // it means another machine on each machine
}

func placeOf(text string) place {
	u, err := url.Parse(text)
	if err != nil {
		return place{}
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	ip := net.ParseIP(host)
	if strings.HasSuffix("."+host, ".localhost") || ip.IsUnspecified() || ip.Equal(net.IPv6loopback) ||
		host == "" && u.Port() != "" {
		host = "127.0.0.1"
	}
	local := net.ParseIP(host).IsLoopback() || endpoint.IsSocket(u)
	return place{u.Scheme, host, u.Port(), strings.TrimRight(u.Path, "/"), local}
}

func (p place) in(urls []string) bool {
	return slices.ContainsFunc(urls, func(text string) bool { return placeOf(text) == p })
}

// Usable returns those URLs of a member list that mean the same here as where the list was read.
// Loopback URLs do so only if it was read from one of them. From another host, or through a mapped
// port or a tunnel, they lead to whatever runs on this machine.
func Usable(from string, advertised []string) []string {
	origin := placeOf(from)
	local := origin.loopback && origin.in(advertised)
	return slices.DeleteFunc(slices.Clone(advertised), func(text string) bool {
		return !local && placeOf(text).loopback
	})
}

// List is a member list.
type List struct {
	From    string // the endpoint that gave it
	Cluster string
	Members int
	URLs    []string // the client URLs of all members
}

// Spares returns the URLs that a client may turn to when the endpoints that it was given fail.
func (l List) Spares(ctx context.Context, given []string, ask Ask) (spares []*Spare) {
	var taken []string
	for _, text := range Usable(l.From, l.URLs) {
		p := placeOf(text)
		keepsTLS := p.scheme == "https" || p.scheme == "http" && placeOf(l.From).scheme == "http"
		if keepsTLS && l.Cluster != "" && !p.in(given) && !p.in(taken) {
			taken = append(taken, text)
		}
	}
	want := Server{Cluster: l.Cluster}
	if l.Members == 1 && len(taken) > 0 { // any other single server may have the same IDs
		if want, _ = ask(ctx, l.From); want.Started == "" {
			return nil
		}
	}
	for _, text := range taken {
		spares = append(spares, &Spare{URL: strings.TrimRight(text, "/"), want: want, ask: ask})
	}
	return spares
}

// Lifetime is how long it counts who has answered at a URL. Addresses change hands.
const Lifetime = time.Second

// Spare is an advertised URL. A nil Spare stands for an endpoint that the user has named, which needs
// no check. Any goroutine may call its methods.
type Spare struct {
	URL       string
	want      Server
	ask       Ask
	confirmed atomic.Pointer[time.Time]
}

// Admit comes before each request. It fails unless the right cluster has answered there lately.
func (s *Spare) Admit(ctx context.Context) error {
	if s == nil {
		return nil
	}
	if at := s.confirmed.Load(); at != nil && time.Since(*at) < Lifetime {
		return nil
	}
	got, err := s.ask(ctx, s.URL)
	if err != nil {
		return err
	}
	if got.Cluster == "" || got.Started == "" && s.want.Started != "" {
		return fmt.Errorf("%s: the server there does not say who it is", s.URL)
	}
	if err := s.want.Check(got); err != nil {
		return fmt.Errorf("%s: %w", s.URL, err)
	}
	s.confirmed.Store(new(time.Now()))
	return nil
}

// Failed makes the next Admit ask again: another server may take the place of one that has ended.
func (s *Spare) Failed() {
	if s != nil {
		s.confirmed.Store(nil)
	}
}
