package keyspace

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
)

// Swap is a key and a directory that change places. In v2, and so in a share, the old one has to go
// before the new one can come. Both lists are in the order of the keys.
type Swap struct{ Removals, Creations []Write }

// Swaps finds those among writes of Replacing, which are in the order of their keys.
func Swaps(writes iter.Seq2[Write, error]) (all []*Swap, _ error) {
	type place struct {
		Write
		swap *Swap
	}
	var above []*place // earlier keys that the current one begins with
	for w, err := range writes {
		if err != nil {
			return nil, err
		}
		if !w.Remove && w.Exist != client.Absent {
			continue
		}
		for len(above) > 0 && !strings.HasPrefix(w.Key, above[len(above)-1].Key) {
			above = above[:len(above)-1]
		}
		i := slices.IndexFunc(above, func(p *place) bool {
			return p.Remove != w.Remove && (p.Key == w.Key || !p.Dir && w.Key[len(p.Key)] == '/')
		})
		if i < 0 {
			above = append(above, &place{Write: w})
			continue
		}
		p := above[i]
		if p.swap == nil {
			p.swap = &Swap{}
			p.swap.add(p.Write)
			all = append(all, p.swap)
		}
		if p.swap.add(w); p.Dir {
			p.Write = w // those below are in conflict with the key
		}
	}
	return all, nil
}

func (s *Swap) add(w Write) {
	if w.Remove {
		s.Removals = append(s.Removals, w)
	} else {
		s.Creations = append(s.Creations, w)
	}
}

// Apply makes the swap, so that a refusal leaves the old keys in place. If one transaction cannot have
// it all, only the largest of the new keys is created, and only that one stays in Creations. The
// caller then writes the others.
func (s *Swap) Apply(ctx context.Context, space Space) error {
	err := s.atOnce(ctx, space)
	if !errors.Is(err, ErrTooLarge) && !errors.Is(err, client.ErrNoTxn) {
		return err
	}
	largest := slices.MaxFunc(s.Creations, func(a, b Write) int { return SizeOf(a) - SizeOf(b) })
	part := Swap{s.Removals, []Write{largest}}
	if errors.Is(err, ErrTooLarge) && len(s.Creations) > 1 {
		err = part.atOnce(ctx, space)
	}
	manyRemovals := errors.Is(err, rpctypes.ErrTooManyOps) ||
		errors.Is(err, ErrTooLarge) && space.Flat() && SizeOf(s.Removals...) > SizeOf(largest)
	if manyRemovals || errors.Is(err, client.ErrNoTxn) {
		err = part.stepByStep(ctx, space)
	}
	if err == nil {
		*s = part
	}
	return err
}

func (s *Swap) atOnce(ctx context.Context, space Space) error {
	return space.Atomically(ctx, slices.Concat(s.Removals, s.Creations), WriteOptions{Foreign: true})
}

// stepByStep does without a transaction. After a failure it puts back what it has removed.
func (s *Swap) stepByStep(ctx context.Context, space Space) error {
	var removed []Write
	note := func(w Write, err error) error {
		if err == nil {
			n := *w.Node
			n.TTL = TTLOfCopy(&n)
			removed = append(removed, Replacing(nil, &n))
		}
		return err
	}
	err := space.Write(ctx, s.leavesFirst(ctx, space), WriteOptions{OneByOne: true, Done: note})
	if err == nil {
		err = space.Write(ctx, Each(s.Creations), WriteOptions{Foreign: true})
	}
	if err == nil {
		return nil
	}
	slices.Reverse(removed)
	if lost := space.Write(context.WithoutCancel(ctx), Each(removed), WriteOptions{}); lost != nil {
		return fmt.Errorf("%v. What was removed at %s could not be put back: %v", err, Printable(removed[0].Key), lost)
	}
	return err
}

// leavesFirst lists the removals. That of a directory has no condition, and would take a key of the
// same name, so it looks first.
func (s *Swap) leavesFirst(ctx context.Context, space Space) iter.Seq2[Write, error] {
	removals := slices.Clone(s.Removals)
	slices.Reverse(removals)
	return Checked(Each(removals), func(w Write) error {
		if !w.Dir {
			return nil
		}
		there, err := space.Get(ctx, w.Key, client.GetOptions{Quorum: true})
		if err == nil && there.Node.CreatedIndex != w.CreatedIndex {
			return Exists(w.Key, there.Index)
		}
		return err
	})
}
