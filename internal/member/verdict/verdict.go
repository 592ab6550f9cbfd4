// Package verdict is what a member has found by comparing its data with the others' (package
// consistency), and the file that keeps it over restarts. A directory need not have that file.
package verdict

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
)

// Kind says how a member differs. The values are stored, and the page reads them.
type Kind string

const (
	// Outvoted means that the member differs from a majority.
	Outvoted Kind = "outvoted"
	// Empty means that the member has no v3 data, while another one has those of etcd.
	Empty Kind = "empty"
	// Damaged means that the member's v3 database does not hold what was written to it.
	Damaged Kind = "damaged"
	// Disputed means that the member differs from others, and nothing shows who is right.
	Disputed Kind = "disputed"
	// Keeper is Disputed for a member that may have the only copy of some v3 keys.
	Keeper Kind = "keeper"
)

// Quarantined reports whether such a member serves no keys.
func (k Kind) Quarantined() bool { return k == Outvoted || k == Empty || k == Damaged }

// Undecided reports whether such a member differs from others, and goes on serving.
func (k Kind) Undecided() bool { return k == Disputed || k == Keeper }

// Advice says what is wrong with such a member, and what to do.
func (k Kind) Advice() string {
	const replace = "Stop it, run `pando rejoin`, and keep its old data: it may have keys that the others lack. " +
		"With --repair it does that by itself"
	switch k {
	case Outvoted:
		return "differs from the majority and serves no keys. " + replace
	case Damaged:
		return "has a damaged v3 database and serves no keys. " + replace
	case Empty:
		return "lacks the v3 keys that another member took over from etcd, and serves no keys. " + replace
	case Keeper:
		return "may have the only copy of some v3 keys: pando 1.0.0 left members without them that " +
			"joined after a takeover. Keep its data, back it up, and replace the members that lack keys"
	}
	return "differs from others, and nothing shows which side is right, so it goes on serving. " +
		"Back up both sides, compare their keys, and replace the members that are wrong"
}

// Finding is how one member differs.
type Finding struct {
	Kind  Kind     `json:"kind"`
	From  []uint64 `json:"from"`  // the members that it differs from
	Parts string   `json:"parts"` // what differs, in words
}

// Verdict is what one member knows about all. It is not changed once it is shared.
type Verdict struct {
	Member   uint64             `json:"member"` // whose verdict it is
	Findings map[uint64]Finding `json:"findings,omitempty"`
	// Spread says that this member's database comes from etcd, and that all members have been equal
	// since. So it is not the only one with etcd's keys.
	Spread bool `json:"spread,omitempty"`
	// CopiedAt is the log index of a snapshot that replaced this member's state. It is 0 again after
	// a later comparison without a dispute.
	CopiedAt uint64 `json:"copiedAt,omitempty"`
}

// Own is how the member itself differs, "" if it does not.
func (v *Verdict) Own() Kind { return v.Findings[v.Member].Kind }

func fileIn(dataDir string) durable.StateFile {
	return durable.StateFile{Disk: host.FS(), Path: datadir.InMember(dataDir, datadir.Comparison)}
}

// Load reads the verdict of a data directory. It is empty if none was saved.
func Load(dataDir string) (*Verdict, error) {
	v, file := &Verdict{}, fileIn(dataDir)
	if _, err := file.Disk.Stat(file.Path); errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return v, nil // the directory itself is wrong, which whoever opens it explains
	}
	text, err := file.Read()
	if text != nil && err == nil {
		err = datadir.Damaged(json.Unmarshal(text, v))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s, which says whether this member differs from the others: %w. "+
			"Remove the file, and the members compare again", file.Path, err)
	}
	return v, nil
}

// Save replaces the verdict of a data directory in one step. It is durable when Save returns nil.
func (v *Verdict) Save(dataDir string) error {
	text, _ := json.Marshal(v) // numbers and strings
	return fileIn(dataDir).Write(string(text) + "\n")
}
