package keyspace

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"pando/client"
)

const (
	// slots limits the size of the writes that are under way. Each write takes at least one slot.
	slots = maxWindow
	// slotBytes is how much of a value takes another slot. A small server refuses many large requests.
	slotBytes = 16 << 10
	// maxPostponed is how many removals of directories may wait for those of further keys.
	maxPostponed = 4096
)

// Write implements Space. Writes are under way together, unless one's key is at or below another's.
// After a failure, those that have begun still finish.
func (v *V2) Write(ctx context.Context, writes iter.Seq2[Write, error], o WriteOptions) error {
	if !o.OneByOne {
		writes = directoriesByLevel(writes)
	}
	p := pipeline{
		v: v, o: o, window: NewWindow(v.Config().Timeout),
		running: map[string]int{}, results: make(chan finished, slots),
	}
	for w, err := range writes {
		p.failed = cmp.Or(p.failed, err)
		if p.failed != nil {
			break
		}
		p.start(ctx, w)
		if o.OneByOne {
			p.drain()
		}
		if p.failed != nil {
			break
		}
	}
	p.drain()
	return cmp.Or(context.Cause(ctx), p.failed)
}

// directoriesByLevel moves the removals of directories behind the removals of keys that follow them,
// the deepest level first. Otherwise each directory would hold up all writes until it is empty.
func directoriesByLevel(writes iter.Seq2[Write, error]) iter.Seq2[Write, error] {
	return func(yield func(Write, error) bool) {
		var postponed []Write
		flush := func() bool {
			slices.SortStableFunc(postponed, func(a, b Write) int { return strings.Count(b.Key, "/") - strings.Count(a.Key, "/") })
			for _, w := range postponed {
				if !yield(w, nil) {
					return false
				}
			}
			postponed = nil
			return true
		}
		for w, err := range writes {
			if err != nil {
				yield(w, err)
				return
			}
			due := len(postponed) == maxPostponed || !w.Remove
			if due && !flush() {
				return
			}
			if w.Remove && w.Dir {
				postponed = append(postponed, w)
			} else if !yield(w, nil) {
				return
			}
		}
		flush()
	}
}

// pipeline is the writes that are under way. The goroutine that calls Write owns it.
type pipeline struct {
	v       *V2
	o       WriteOptions
	window  *Window
	running map[string]int // the slots that each key has taken
	taken   int
	results chan finished // gets one for each write, and has room for all
	failed  error
}

type finished struct {
	Write
	result
}

// start begins a write as soon as it may, unless an earlier one has failed by then.
func (p *pipeline) start(ctx context.Context, w Write) {
	needed := 1
	if !w.Remove {
		needed = min(slots, 1+len(w.Value)/slotBytes)
	}
	for len(p.results) > 0 || !p.hasRoom(needed) || p.isRelated(w.Key) {
		p.finishOne()
	}
	p.failed = cmp.Or(p.failed, context.Cause(ctx))
	if p.failed != nil {
		return
	}
	p.running[w.Key] = needed
	p.taken += needed
	go func() { p.results <- finished{w, timed(func() error { return p.v.WriteOne(ctx, w) })} }()
}

func (p *pipeline) hasRoom(needed int) bool {
	return len(p.running) < p.window.size && p.taken+needed <= slots
}

func (p *pipeline) isRelated(key string) bool {
	for other := range p.running {
		if Within(key, other) || Within(other, key) {
			return true
		}
	}
	return false
}

func (p *pipeline) finishOne() {
	r := <-p.results
	p.window.note(r.took)
	p.taken -= p.running[r.Key]
	delete(p.running, r.Key)
	p.failed = cmp.Or(p.failed, p.o.Finish(r.Write, r.err))
}

func (p *pipeline) drain() {
	for len(p.running) > 0 {
		p.finishOne()
	}
}

// WriteOne carries out one write. A directory that is there keeps what is in it and gets the TTL.
func (v *V2) WriteOne(ctx context.Context, w Write) error {
	if w.Remove {
		_, err := v.Delete(ctx, w.Key, client.DeleteOptions{Dir: w.Dir, PrevIndex: w.PrevIndex})
		return err
	}
	o := client.SetOptions{TTL: time.Duration(w.TTL) * time.Second, Exist: w.Exist, PrevIndex: w.PrevIndex}
	if !w.Dir {
		_, err := v.Set(ctx, w.Key, w.Value, o)
		return err
	}
	o.Dir, o.Exist = true, cmp.Or(w.Exist, client.Absent)
	_, err := v.Set(ctx, w.Key, "", o)
	if w.Exist != client.Whatever || !client.IsCode(err, client.CodeNodeExists) {
		return err
	}
	there, err := v.Get(ctx, w.Key, client.GetOptions{Quorum: true, NamesOnly: true})
	switch {
	case err != nil:
		return err
	case !there.Node.Dir:
		return keyError(client.CodeNotDir, w.Key, int64(there.Index))
	case w.TTL == 0 && TTLOfCopy(there.Node) == 0:
		return nil
	}
	o.Exist = client.Present
	_, err = v.Set(ctx, w.Key, "", o)
	return err
}
