package peerconn

import (
	"context"
	"net/http"
	"sync"
	"time"

	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft"
	"pando/raft/transport"
)

// Port carries the calls between members that are not raft's. It implements peer.Network.
type Port struct {
	links   *Links
	answers map[string]peer.Answer
	life    context.Context
	lanes   lanes
	calls   sync.WaitGroup
}

// NewPort returns a Port without routes. ctx ends when the member begins to stop.
func NewPort(ctx context.Context, l *Links) *Port {
	return &Port{links: l, answers: map[string]peer.Answer{}, life: ctx, lanes: lanes{inUse: map[laneKey]*lane{}}}
}

// Wait waits for the calls that have outlived their callers. It comes after the last Ask.
func (p *Port) Wait() { p.calls.Wait() }

// Handle adds a route. It comes before Handler.
func (p *Port) Handle(path string, answer peer.Answer) {
	p.answers[path] = func(ctx context.Context, question []byte) (int, []byte) {
		return answer(context.WithValue(ctx, answeringKey{}, true), question)
	}
}

// lingerTime is how long a call on a kept connection may outlive its caller.
const lingerTime = time.Second

// Ask calls another member, once the route has a place for that. It comes after Links.Start.
func (p *Port) Ask(ctx context.Context, to uint64, path string, reuse peer.Reuse, question []byte) (int, []byte, error) {
	if err := ctx.Err(); err != nil {
		return 0, nil, err
	}
	m, t := p.links.m, p.links.transport.Load()
	places := maxPlaces
	if reuse != peer.Burst { // no client causes a burst
		places = min(max(routePlaces/max(len(m.View().Members())-1, 1), minPlaces), maxPlaces)
	}
	leave, err := p.lanes.enter(ctx, to, path, places)
	switch {
	case err != nil:
		return 0, nil, err
	case reuse == peer.Burst && m.Config.SelfManaged():
		// Where many members start together, a TLS handshake for each call takes longer than all the rest.
		return p.linger(ctx, m.RequestTimeout(), func(own context.Context) (int, []byte, error) {
			defer leave()
			return t.AskAround(own, to, path, question)
		})
	case reuse == peer.Kept:
		return p.linger(ctx, lingerTime, func(own context.Context) (int, []byte, error) {
			defer leave()
			if status, answer, err := t.AskOften(own, to, path, question); err == nil || ctx.Err() != nil {
				return status, answer, err
			}
			return t.Ask(own, to, path, question)
		})
	}
	defer leave()
	return t.Ask(ctx, to, path, question)
}

// linger lets a call go on for a while after its caller has left. To cancel it would close its
// connection and free its place, while the other member still works on it. Clients that leave at
// once could then open connections without bound.
func (p *Port) linger(ctx context.Context, limit time.Duration, call func(context.Context) (int, []byte, error)) (int, []byte, error) {
	if p.life.Err() != nil {
		return call(ctx)
	}
	var status int
	var answer []byte
	var err error
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	p.calls.Add(1)
	defer p.calls.Done()
	p.calls.Go(func() {
		defer close(ended)
		defer cancel()
		status, answer, err = call(own)
	})
	if wait.For(ctx, ended) {
		return status, answer, err
	}
	p.calls.Go(func() {
		defer cancel()
		grace, stop := context.WithTimeout(p.life, limit)
		defer stop()
		wait.For(grace, ended)
	})
	return 0, nil, ctx.Err()
}

// RollCall answers greetings.
type RollCall interface {
	http.Handler
	// Dialled says that a member has called this one before Links.Connect.
	Dialled()
}

// Handler serves raft's messages and the routes. public has what anybody may ask on the peer port.
func (p *Port) Handler(rollCall RollCall, public http.Handler) *http.ServeMux {
	t, mux := p.links.transport.Load(), http.NewServeMux()
	messages := p.onceJoined(rollCall, t.HTTP())
	mux.Handle("/raft", messages)
	mux.Handle("/raft/", messages)
	for path, answer := range p.answers {
		mux.Handle(path, p.onceJoined(rollCall, t.Questions(answer)))
	}
	mux.Handle(peer.GreetingPath, rollCall)
	mux.Handle("/raft/probing", public) // which tells the host's clock
	mux.Handle("/", public)
	return mux
}

// onceJoined holds the requests of other members while this one is isolated. They would take a
// refusal for the answer of an earlier release.
func (p *Port) onceJoined(rollCall RollCall, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l := p.links; !wait.Closed(l.joined) {
			if r.Header.Get("X-Raft-To") == raft.FormatID(l.m.MemberID()) {
				rollCall.Dialled()
			}
			ctx, cancel := context.WithTimeout(p.life, l.awaitMembers())
			defer cancel()
			if !wait.For(ctx, l.joined) {
				w.Header().Set("X-Server-Version", transport.ServerVersion)
				http.Error(w, "starting", http.StatusServiceUnavailable)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
