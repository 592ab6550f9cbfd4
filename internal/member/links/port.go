package links

import (
	"context"
	"net/http"
	"sync"

	"pando/internal/cluster/peer"
	"pando/internal/host/wait"
	"pando/raft"
	"pando/raft/transport"
)

// Port carries the calls between members that are not raft's. It implements peer.Network.
type Port struct {
	links   *Links
	answers map[string]peer.Answer
	life    context.Context
	bursts  sync.WaitGroup
}

// NewPort returns a Port without routes. ctx ends when the member begins to stop.
func NewPort(ctx context.Context, l *Links) *Port {
	return &Port{links: l, answers: map[string]peer.Answer{}, life: ctx}
}

// Wait waits for the calls that have outlived their callers. It comes after the last Ask.
func (p *Port) Wait() { p.bursts.Wait() }

// Handle adds a route. It comes before Handler.
func (p *Port) Handle(path string, answer peer.Answer) { p.answers[path] = answer }

// Ask calls another member. It comes after Links.Start.
func (p *Port) Ask(ctx context.Context, to uint64, path string, reuse peer.Reuse, question []byte) (int, []byte, error) {
	t := p.links.transport.Load()
	switch {
	case reuse == peer.Burst && p.links.m.Config.SelfManaged():
		return p.askInBurst(ctx, to, path, question)
	case reuse == peer.Kept:
		if status, answer, err := t.AskOften(ctx, to, path, question); err == nil || ctx.Err() != nil {
			return status, answer, err
		}
	}
	return t.Ask(ctx, to, path, question)
}

// askInBurst is for many members that start together, where a TLS handshake for each question would
// take longer than all the rest. So connections are kept, and a question that nobody waits for any
// more is not cancelled, which would close its connection.
func (p *Port) askInBurst(ctx context.Context, to uint64, path string, question []byte) (int, []byte, error) {
	var status int
	var answer []byte
	var err error
	ended := make(chan struct{})
	p.bursts.Go(func() {
		defer close(ended)
		own, cancel := context.WithTimeout(p.life, p.links.m.RequestTimeout())
		defer cancel()
		status, answer, err = p.links.transport.Load().AskAround(own, to, path, question)
	})
	if !wait.For(ctx, ended) {
		return 0, nil, ctx.Err()
	}
	return status, answer, err
}

// RollCall answers greetings.
type RollCall interface {
	http.Handler
	// Dialled says that a member has called this one before Links.Connect.
	Dialled()
}

// Handler serves raft's messages and the routes. public has what anybody may ask on the peer port.
func (p *Port) Handler(rollCall RollCall, public http.Handler) http.Handler {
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
