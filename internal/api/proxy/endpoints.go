package proxy

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"sync"
	"time"
)

// upstream is one client URL of a member.
type upstream struct {
	url    *url.URL
	text   string
	failed time.Time  // until when it is left alone
	logged time.Time  // when putLast last reported news
	asking sync.Mutex // guards found, and is held during the question
	found  finding
}

// endpoints are the client URLs in the order in which they are tried. The order is a random one, and stays while the members
// do: a client finds what it wrote, because it is answered by the same member. Any goroutine.
type endpoints struct {
	rpc bool // this is the order for gRPC
	mu  sync.Mutex
	all []*upstream
}

// replace takes over a new list. What was in the old one keeps its place, and its rest if it has failed.
func (e *endpoints) replace(urls []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	kept := slices.DeleteFunc(slices.Clone(e.all), func(old *upstream) bool { return !slices.Contains(urls, old.text) })
	var fresh []*upstream
	for _, text := range urls {
		u, err := url.Parse(text)
		usable := err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
		known := func(p *upstream) bool { return p.text == text }
		if !usable || slices.ContainsFunc(kept, known) || slices.ContainsFunc(fresh, known) {
			continue
		}
		fresh = append(fresh, &upstream{url: u, text: text})
	}
	rand.Shuffle(len(fresh), func(i, j int) { fresh[i], fresh[j] = fresh[j], fresh[i] })
	e.all = append(kept, fresh...)
}

// available are those that have not failed lately.
func (e *endpoints) available() []*upstream {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	return slices.DeleteFunc(slices.Clone(e.all), func(p *upstream) bool { return now.Before(p.failed) })
}

// rest leaves an endpoint alone for a while. It reports whether that is news.
func (e *endpoints) rest(p *upstream, wait time.Duration) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	news := !now.Before(p.failed)
	p.failed = now.Add(wait)
	return news
}

// putLast prefers all other endpoints from now on. It reports whether that is news, which it is at most
// once in each interval.
func (e *endpoints) putLast(p *upstream, interval time.Duration) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.Index(e.all, p)
	if i < 0 || i == len(e.all)-1 {
		return false
	}
	e.all = slices.Concat(e.all[:i], e.all[i+1:], []*upstream{p})
	if time.Since(p.logged) < interval {
		return false
	}
	p.logged = time.Now()
	return true
}
