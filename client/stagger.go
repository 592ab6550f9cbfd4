package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"pando/internal/wait"
)

// startingAt returns a client with the same connections, and with a separate order of the endpoints.
// That order begins with the nth endpoint, counted in a circle.
func (c *Client) startingAt(n int) *Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	n %= len(c.endpoints)
	return &Client{
		cfg: c.cfg, http: c.http, served: c.served, spares: c.spares,
		endpoints: slices.Concat(c.endpoints[n:], c.endpoints[:n]),
	}
}

// oneRound is enough attempts to try each endpoint, and to try a single endpoint twice.
func (c *Client) oneRound() int { return len(c.Endpoints()) + 1 }

// stagger tries a request up to attempts times, each time at the next endpoint. The request must be
// safe to repeat. stagger returns the first success or final refusal, or else the last failure.
//
// The next attempt begins after the delay, or soon after a failure. Earlier attempts keep running.
// So a hung member costs only the delay, and a slow cluster still has time to respond.
func stagger[T any](ctx context.Context, c *Client, attempts int, delay time.Duration,
	attempt func(context.Context, *Client) (T, error),
) (none T, _ error) {
	type result struct {
		via   *Client
		value T
		err   error
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result) // never closed
	order := c.startingAt(0)     // other requests reorder the endpoints of c
	due := time.After(0)
	for begun, ended := 0, 0; ; {
		select {
		case <-ctx.Done():
			return none, context.Cause(ctx)
		case <-due:
			if begun == attempts {
				continue
			}
			via := order.startingAt(begun)
			running.Go(func() {
				value, err := attempt(ctx, via)
				wait.Send(ctx, results, result{via, value, err})
			})
			begun++
			due = time.After(delay)
		case r := <-results:
			ended++
			if r.err == nil || IsRefusal(r.err) || ended == attempts {
				c.answered(r.via.Endpoints()[0])
				return r.value, r.err
			}
			due = time.After(min(delay, lockRetryPause))
		}
	}
}
