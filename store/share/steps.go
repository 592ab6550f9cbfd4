package share

import (
	"fmt"

	"pando/store"
)

// A step ends after stepKeys keys, or with the key that reaches stepBytes. The first bound travels
// in the command; the second is a rule of the log and must not change.
const (
	stepKeys  = 1000
	stepBytes = 1 << 20
	// stepsAtOnce is how much a command of Begins may have to do before steps are worth it.
	stepsAtOnce = 5
)

// BeginsInSteps is Begins for a large directory. Commands of Steps have to follow while the share is
// pending. It needs store.LevelChecked.
func BeginsInSteps(dir, keep string) store.Command {
	return store.Command{Method: store.MethodShareStep, Path: dir, Val: valueShare, PrevValue: keep}
}

// Steps returns the command that takes a pending share one step further. Any member may propose
// it, any number of times.
func Steps(dir string) store.Command {
	return store.Command{Method: store.MethodShareStep, Path: dir, Val: valueStep, PrevIndex: stepKeys}
}

// Known reports whether a command is one of this package.
func Known(c *store.Command) bool {
	return BeginsSharing(c) || EndsSharing(c) || c.Method == store.MethodShareStep && c.Val == valueStep
}

// Large reports whether sharing a directory in one entry would hold up other writes.
func (st State) Large(dir string, keys Keys) bool {
	_, next := st.page(keys, dir, dir+"/", stepsAtOnce*stepKeys, stepsAtOnce*stepBytes)
	return next != ""
}

// page returns a bounded number of pairs, and the key that follows them; "" if none does.
func (st State) page(keys Keys, dir, from string, maxKeys uint64, maxBytes int) (page []pair, next string) {
	for p := range st.pairs(keys, dir, from) {
		if uint64(len(page)) >= maxKeys || maxBytes <= 0 {
			return page, p.key()
		}
		page, maxBytes = append(page, p), maxBytes-p.size()
	}
	return page, ""
}

// Step is Begin for a command of BeginsInSteps or Steps. v3Auth says whether v3 asks for passwords.
func (s *Sharing) Step(index, term uint64, c store.Command, keys Keys, v3Auth bool) (result store.Result, writes []Write, record []byte) {
	r := &recorder{Sharing: s, index: index, term: term}
	switch p := s.store.Pending(); {
	case c.Val == valueShare:
		result.Err = r.firstStep(&c, keys, v3Auth)
	case p != nil && p.Dir == c.Path:
		writes, result.Err = r.nextStep(p, keys, c.PrevIndex)
	case s.isShared(c.Path): // another step has completed it
	case s.refused.dir == c.Path:
		result.Err = s.refused.why
	default:
		result.Err = s.notShared(c.Path)
	}
	return result, writes, r.record
}

func (r *recorder) firstStep(c *store.Command, keys Keys, v3Auth bool) *store.Error {
	if p := r.store.Pending(); p != nil {
		return r.refuse(store.CodeKeyExists, p.Dir+" is being shared right now: wait until it is listed")
	}
	if err := r.obstacle(c.Path, v3Auth); err != nil {
		return err
	}
	phase := store.PhaseCompare
	switch r.Applied().winner(c, keys) {
	case KeepV2:
		phase = store.PhaseFromV2
	case KeepV3:
		phase = store.PhaseCheck
	}
	r.refused.dir = ""
	r.do(Begins(c.Path, ""))
	r.do(progress(c.Path, phase, c.Path+"/"))
	return nil
}

func (r *recorder) nextStep(p *store.PendingShare, keys Keys, maxKeys uint64) (writes []Write, err *store.Error) {
	page, next := r.Applied().page(keys, p.Dir, p.Next, maxKeys, stepBytes)
	switch p.Phase {
	case store.PhaseCompare:
		err = r.requireEqual(copies(page, KeepV3))
	case store.PhaseCheck:
		err = r.requireValid(page, keys)
	case store.PhaseFromV2:
		writes = copies(page, KeepV2)
	case store.PhaseFromV3:
		r.follow(copies(page, KeepV3), false)
	}
	switch {
	case err != nil:
		r.refused.dir, r.refused.why = p.Dir, err
		r.do(Ends(p.Dir))
	case next != "":
		r.do(progress(p.Dir, p.Phase, next))
	case p.Phase == store.PhaseCheck:
		r.do(progress(p.Dir, store.PhaseFromV3, p.Dir+"/"))
	default:
		r.do(store.Command{Method: store.MethodPando, Path: p.Dir, Val: valueComplete})
	}
	return writes, err
}

// copies returns the writes that make the other side equal to the one that is kept.
func copies(page []pair, keep string) (writes []Write) {
	for _, p := range page {
		if p.v2 != p.v3 {
			writes = append(writes, p.side(keep))
		}
	}
	return writes
}

// requireValid refuses keys of the v3 side that the v2 side cannot hold.
func (s *Sharing) requireValid(page []pair, keys Keys) *store.Error {
	for _, p := range page {
		if p.v3.Delete {
			continue
		}
		if why := invalidInV2(p.key(), p.v3.Value); why != "" {
			return s.cannotHold(why)
		}
		for other := range keys.below(p.key()) {
			return s.cannotHold(fmt.Sprintf(bothValues, other, p.key()))
		}
	}
	return nil
}
