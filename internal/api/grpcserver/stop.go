package grpcserver

import (
	"context"
	"sync"
	"time"

	"pando/internal/wait"
)

const (
	// idlePatience is how long Drain waits for a client without calls to notice GOAWAY. Some
	// libraries read only during a call.
	idlePatience = 500 * time.Millisecond
	// stopPatience is how long Stop waits for clients that do not read.
	stopPatience = time.Second
)

// Drain closes the listeners of Serve and sends GOAWAY on their connections. It returns when their
// calls have been answered, or when ctx ends. Stop has to follow.
func (s *Server) Drain(ctx context.Context) {
	ctx, drained := context.WithCancel(ctx)
	s.wg.Go(func() {
		defer drained()
		var both sync.WaitGroup
		both.Go(s.outer.GracefulStop)
		both.Go(s.lenient.GracefulStop)
		both.Wait()
	})
	// The first round closes only connections that lack their preface, for which GOAWAY would wait.
	for again := true; again; again = wait.Sleep(ctx, idlePatience) {
		for c := range s.conns.Range {
			c.(*conn).closeIfIdle()
		}
	}
}

// Stop ends all calls and waits for their handlers.
func (s *Server) Stop() {
	s.cancel()
	_ = s.inside.Close() // fails only the second time
	// Only the end of its connection interrupts a write through net/http.
	defer time.AfterFunc(stopPatience, s.options.Budget.CutStreams).Stop()
	s.inner.Stop()
	s.outer.Stop()
	s.lenient.Stop()
	s.wg.Wait()
}
