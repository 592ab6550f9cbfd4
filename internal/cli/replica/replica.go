// Package replica writes the copy that `pando mirror` keeps, and keeps the copy's keys alive as long
// as they live at the source. v2.go copies TTLs, v2batch.go writes many v2 events at once, and v3.go
// copies leases. standin.go gives a lease to the copy of a shared key that has a v2 TTL.
package replica

import (
	"context"
	"iter"
	"slices"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// Mirror describes the source of a Replica.
type Mirror struct {
	Source   keyspace.Space
	From, To string // the directories at the source and at the destination
	Once     bool   // no events follow the copy
}

// Replica writes the copy of a mirror, and keeps its keys alive as long as they live at the source.
// Its nodes have the keys of the destination. One goroutine uses it.
type Replica interface {
	// Track is called for each node of the source during a copy, whether it is written or not.
	// It may give the node a lease.
	Track(ctx context.Context, n *client.Node) error
	// Found is called for each node of the destination during a copy.
	Found(n *client.Node)
	// Spared is called if the source has removed a directory, but the copy of that directory stays.
	Spared(dir string)
	// Write writes the differences that a copy has found.
	Write(ctx context.Context, writes iter.Seq2[keyspace.Write, error], o keyspace.WriteOptions) error
	// Repeat writes events in their order, and a v3 revision's events together. It leaves out what is
	// there already, so that two mirrors in opposite directions come to rest.
	// After a failure the caller tries again with those not yet written.
	Repeat(ctx context.Context, writes []keyspace.Write) (written int, err error)
	// Refresh prolongs what lives on at the source. It is called several times a second.
	Refresh(ctx context.Context) error
}

// New makes a space the destination of a mirror. The source is of the same API.
func New(to keyspace.Space, m Mirror) Replica {
	if v3, ok := to.(*keyspace.V3); ok {
		return newV3Replica(v3, m)
	}
	v2 := to.(*keyspace.V2)
	return &v2Replica{V2: v2, Mirror: m, renewals: keyspace.NewWindow(v2.Config().Timeout), ttls: map[string]expiry{}}
}

// renewEvery is how long a replica writes before it renews the copies that are due.
const renewEvery = 250 * time.Millisecond

// renewAll calls renew for each copy, beginning with those that end first. It makes several calls at
// a time, because each waits for a round trip to both clusters.
func renewAll[T any](ctx context.Context, w *keyspace.Window, copies []T, end func(T) time.Time, renew func(T) error) error {
	slices.SortFunc(copies, func(a, b T) int { return end(a).Compare(end(b)) })
	return keyspace.Concurrently(ctx, w, copies, renew)
}
