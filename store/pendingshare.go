package store

import (
	"encoding/hex"
	"slices"
	"strings"
)

// PendingShare is how far a share has come that begins in several entries: see package share.
// It never changes.
type PendingShare struct {
	Dir   string // one of View.Shares
	Phase string // one of the Phase constants
	Next  string // the phase is done with the keys before this one, which lies below Dir
}

// The phases of a PendingShare.
const (
	PhaseCompare = "compare" // both APIs have keys, which have to be equal
	PhaseCheck   = "check"   // v2 has to be able to hold v3's keys; PhaseFromV3 follows
	PhaseFromV2  = "from-v2" // v2's keys replace v3's
	PhaseFromV3  = "from-v3" // v3's keys replace v2's
)

// Valid reports whether what was read from a file is a PendingShare.
func (p *PendingShare) Valid() bool {
	phases := []string{PhaseCompare, PhaseCheck, PhaseFromV2, PhaseFromV3}
	return slices.Contains(phases, p.Phase) && strings.HasPrefix(p.Next, p.Dir+"/")
}

// Pending is View.Pending of what was applied. Only the apply goroutine calls it.
func (s *Store) Pending() *PendingShare { return s.pendingShare }

// SetPending changes that. Only the apply goroutine calls it.
func (s *Store) SetPending(p *PendingShare) { s.pendingShare = p }

// CompleteShares is Shares without the pending one.
func (v *View) CompleteShares() []string {
	return slices.DeleteFunc(slices.Clone(v.Shares), func(dir string) bool {
		return v.Pending != nil && v.Pending.Dir == dir
	})
}

// pendingShare writes the field of an Image. Next is in hex, because it need not be UTF-8.
func (w *imageWriter) pendingShare(p *PendingShare) {
	if p != nil {
		w.field("PandoPendingShare", []string{p.Dir, p.Phase, hex.EncodeToString([]byte(p.Next))})
	}
}

func (d *decoder) pendingShare() *PendingShare {
	if fields := d.stringList(); len(fields) == 3 {
		next, err := hex.DecodeString(fields[2])
		if p := (&PendingShare{fields[0], fields[1], string(next)}); err == nil && p.Valid() {
			return p
		}
	}
	d.fail("PandoPendingShare is damaged")
	return nil
}

func (d *decoder) stringList() (list []string) {
	for d.open('['); d.element(); {
		list = append(list, d.string())
	}
	return list
}
