package raft

import (
	"encoding/binary"
	"encoding/json"
	"hash/fnv"
	"io"
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/snapshot"
)

// ledger is the state machine of a simulated member: a running sum over all commands, the
// members, and what they have published.
type ledger struct {
	ownDirectory
	m         *simMember
	state     ledgerState
	published ledgerState // what readers see
	at        uint64      // the last entry that is published
	half      *ledgerHalf // nil in half of the simulations

	lastTransaction uint64 // its index
	publishedAt     time.Duration
}

// restrictingLedger is the ledger of this release, which knows transactions.
type restrictingLedger struct{ *ledger }

func (restrictingLedger) Restricted(data []byte) bool { return kindOf(data) == transaction }

// The byte after a command's ID says its kind. An ordinary write has 0 there.
const levelCommand, flagCommand, fenceCommand, transaction = 'L', 'M', 'F', 'T'

func kindOf(data []byte) byte {
	if len(data) <= 8 {
		return 0
	}
	return data[8]
}

func holdsTransaction(e *raftpb.Entry) bool {
	return e.GetType() == raftpb.EntryNormal && kindOf(e.GetData()) == transaction
}

type ledgerState struct {
	Index   uint64 // of the last command
	Count   int    // of commands
	Sum     uint64 // over all of them in order
	Members []uint64
	Removed []uint64
	Levels  Levels
	Moving  bool `json:",omitempty"` // the flag of a live move from etcd 3
}

// simCommand is eight bytes of ID and padding.
func simCommand(id uint64, padding int) []byte {
	return append(binary.BigEndian.AppendUint64(nil, id), make([]byte, padding)...)
}

// simPublish is the command by which a member publishes its level.
func simPublish(id uint64, member uint64, level int) []byte {
	return append(simCommand(id, 0), levelCommand, byte(member), byte(level))
}

func (s ledgerState) clone() ledgerState {
	s.Members, s.Removed, s.Levels = slices.Clone(s.Members), slices.Clone(s.Removed), maps.Clone(s.Levels)
	return s
}

func (g *ledger) Apply(index, term uint64, data []byte) (uint64, any, error) {
	g.m.meanwhile()
	g.state.Sum = ledgerSum(g.state.Sum, data)
	g.state.Index = index
	if g.half != nil {
		g.half.apply(g.m, index, data, g.state)
	}
	g.state.Count++
	switch kindOf(data) {
	case transaction:
		g.lastTransaction = index
	case levelCommand:
		g.setLevel(uint64(data[9]), int(data[10]))
	case flagCommand:
		g.state.Moving = data[9] == 1
	}
	id := binary.BigEndian.Uint64(data)
	g.m.s.check.applied(g.m, index, term, id, kindOf(data), g.state)
	return id, index, nil
}

// ledgerSum is that over all commands after one more.
func ledgerSum(sum uint64, data []byte) uint64 {
	h := fnv.New64a()
	h.Write(binary.BigEndian.AppendUint64(nil, sum))
	h.Write(data)
	return h.Sum64()
}

func (g *ledger) Replay(index, term uint64, data []byte) error {
	_, _, err := g.Apply(index, term, data)
	return err
}

// setLevel keeps what Levels has returned as it is.
func (g *ledger) setLevel(id uint64, level int) {
	levels := maps.Clone(g.state.Levels)
	if levels == nil {
		levels = Levels{}
	}
	if level == 0 {
		delete(levels, id)
	} else {
		levels[id] = level
	}
	g.state.Levels = levels
}

func (g *ledger) Light([]byte) bool { return g.m.slowApply == 0 }

// Levels is as in the real one: during a move, every member may be an etcd 3.
func (g *ledger) Levels() Levels {
	if !g.state.Moving {
		return g.state.Levels
	}
	levels := Levels{}
	for _, id := range g.state.Members {
		levels[id] = MaybeEtcd3
	}
	return levels
}

// ApplyConfChange has the rules of the real one: ids are not used twice.
func (g *ledger) ApplyConfChange(cc *raftpb.ConfChange) bool {
	s, id := &g.state, cc.GetNodeId()
	there := slices.Contains(s.Members, id)
	switch cc.GetType() {
	case raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode:
		if there || slices.Contains(s.Removed, id) {
			return false
		}
		s.Members = append(s.Members, id)
	case raftpb.ConfChangeRemoveNode:
		if !there {
			return false
		}
		s.Members = slices.DeleteFunc(s.Members, func(m uint64) bool { return m == id })
		s.Removed = append(s.Removed, id)
		g.setLevel(id, 0)
	default:
		return there
	}
	return true
}

func (g *ledger) Publish(index, _ uint64) {
	g.published, g.at, g.publishedAt = g.state.clone(), index, g.m.s.now
	g.m.s.check.published(g.m, index, g.published)
}

func (g *ledger) Notify() {}

func (g *ledger) Image() snapshot.Payload {
	image := ledgerImage{g.published, g}
	if g.half == nil {
		return image
	}
	g.half.At = max(g.half.At, g.at)
	return pairedImage{image, g.m, *g.half}
}

// ledgerImage pretends to have an event for each of the last simPlan.history commands.
type ledgerImage struct {
	state ledgerState
	live  *ledger
}

// eventBytes is the weight of each such event. Nine of them are a heavy history.
const eventBytes = 2 << 20

// Trim implements History.
func (i ledgerImage) Trim() (left int64) {
	forgotten := max(0, i.live.published.Count-i.live.m.s.plan.history)
	return int64(max(0, i.state.Count-forgotten)) * eventBytes
}

// Live implements History.
func (i ledgerImage) Live() int64 {
	return int64(min(i.live.published.Count, i.live.m.s.plan.history)) * eventBytes
}

// Pinned implements History. A published level stands for the deletion of a large directory.
func (i ledgerImage) Pinned() int64 {
	if maps.Equal(i.state.Levels, i.live.published.Levels) {
		return 0
	}
	return 1 << 30
}

func (i ledgerImage) WriteTo(w io.Writer) (int64, error) {
	b, err := json.Marshal(i.state)
	if err != nil {
		return 0, err
	}
	n, err := w.Write(b)
	return int64(n), err
}

func (g *ledger) Prepare(r io.Reader) (install func(), err error) {
	var s ledgerState
	if err := json.NewDecoder(r).Decode(&s); err != nil {
		return nil, err
	}
	return func() { g.state, g.published = s, s.clone() }, nil
}

func (g *ledger) InstallDatabase(file string) error {
	if g.half == nil {
		return nil
	}
	return g.half.install(g.m, file, g.state)
}

// removed reports whether a member was removed, as far as this one knows.
func (g *ledger) removed(id uint64) bool { return slices.Contains(g.published.Removed, id) }
