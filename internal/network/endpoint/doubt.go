package endpoint

import (
	"context"
	"errors"
	"sync/atomic"
)

// This file marks the errors of writes that may have been carried out, in either API.

// ErrInDoubt matches each error that MarkInDoubt returns.
var ErrInDoubt = errors.New("it is unknown whether the write was carried out")

type inDoubt struct{ error }

func (m inDoubt) Unwrap() []error { return []error{m.error, ErrInDoubt} }

type doubtKey struct{}

// MarkInDoubt returns an error that matches both err and ErrInDoubt. It keeps the text of err, which scripts for
// etcd's client compare. ctx is the context of the write.
func MarkInDoubt(ctx context.Context, err error) error {
	if seen, ok := ctx.Value(doubtKey{}).(*atomic.Bool); ok {
		seen.Store(true)
	}
	return inDoubt{err}
}

// MarkInDoubtIfTracked is for package client. Other Go programs compare its errors with ==, and assert
// their types, so only Pando's own commands get marked errors.
func MarkInDoubtIfTracked(ctx context.Context, err error) error {
	if ctx.Value(doubtKey{}) == nil {
		return err
	}
	return MarkInDoubt(ctx, err)
}

// TrackDoubt returns a context that sets seen when one of its writes is marked. A command that retries,
// or writes concurrently, may fail with another error than the marked one.
func TrackDoubt(ctx context.Context, seen *atomic.Bool) context.Context {
	return context.WithValue(ctx, doubtKey{}, seen)
}
