// Package doubt marks the errors of writes that may have been carried out, in either API.
package doubt

import (
	"context"
	"errors"
	"sync/atomic"
)

// Err matches each error that Mark returns.
var Err = errors.New("it is unknown whether the write was carried out")

type marked struct{ error }

func (m marked) Unwrap() []error { return []error{m.error, Err} }

type trackKey struct{}

// Mark returns an error that matches both err and Err. It keeps the text of err, which scripts for
// etcd's client compare. ctx is the context of the write.
func Mark(ctx context.Context, err error) error {
	if seen, ok := ctx.Value(trackKey{}).(*atomic.Bool); ok {
		seen.Store(true)
	}
	return marked{err}
}

// MarkIfTracked is for package client. Other Go programs compare its errors with ==, and assert
// their types, so only Pando's own commands get marked errors.
func MarkIfTracked(ctx context.Context, err error) error {
	if ctx.Value(trackKey{}) == nil {
		return err
	}
	return Mark(ctx, err)
}

// Track returns a context that sets seen when one of its writes is marked. A command that retries,
// or writes concurrently, may fail with another error than the marked one.
func Track(ctx context.Context, seen *atomic.Bool) context.Context {
	return context.WithValue(ctx, trackKey{}, seen)
}
