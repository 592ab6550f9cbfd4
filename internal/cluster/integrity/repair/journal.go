package repair

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"reflect"
	"sync"
	"time"

	"pando/config"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/internal/network/peer"
)

// Journal is what a member has to know when its data is gone. The file is JSON, and a line with its
// checksum. A damaged one counts as none, which costs no safety. Any goroutine may call the methods,
// and a change is durable when one returns nil.
type Journal struct {
	Files
	file durable.StateFile

	mu    sync.Mutex // held while the file is written
	notes Notes
}

// Notes are the content of a Journal. What they point to never changes.
type Notes struct {
	// Cluster and Member are the IDs of the last log.
	Cluster uint64 `json:"cluster,omitempty"`
	Member  uint64 `json:"member,omitempty"`
	// Members is the last member list.
	Members []peer.Member `json:"members,omitempty"`

	// Blank and FoundedOn are those of rules.Status.
	Blank     string   `json:"blank,omitempty"`
	FoundedOn []string `json:"foundedOn,omitempty"`

	// Kept is the founding mark of a cluster that the operator has chosen over an earlier cluster.
	Kept string `json:"kept,omitempty"`

	// Place is set from the leader's consent until the member has caught up.
	Place  *peer.Place `json:"place,omitempty"`
	Cause  Cause       `json:"cause,omitempty"`
	Moving bool        `json:"moving,omitempty"` // old files may still be in their place

	Damaged time.Time        `json:"damaged,omitzero"` // when files were last replaced for damage
	Repairs map[Cause]uint64 `json:"repairs,omitempty"`
}

// OpenJournal reads the journal of a member. That of a self-managed one is among its certificates,
// so it ends when the member joins another cluster.
func OpenJournal(disk fsys.FS, cfg *config.Config) *Journal {
	file := durable.StateFile{Disk: disk, Path: filepath.Join(cfg.DataDir, datadir.Journal)}
	if cfg.SelfManaged() {
		file.Path = filepath.Join(cfg.DataDir, datadir.PKI, datadir.Journal)
	}
	j := &Journal{Files: Files{disk, cfg.DataDir, cfg.WALDir}, file: file}
	stored, _ := file.Read()
	if text, _, _ := bytes.Cut(stored, []byte("\n")); string(stored) == withChecksum(text) {
		_ = json.Unmarshal(text, &j.notes) // update has written it
	}
	return j
}

func withChecksum(text []byte) string {
	return fmt.Sprintf("%s\n%08x\n", text, crc32.ChecksumIEEE(text))
}

// Notes returns the content.
func (j *Journal) Notes() Notes {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.notes
}

func (j *Journal) update(change func(*Notes)) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	next := j.notes
	change(&next)
	if reflect.DeepEqual(next, j.notes) {
		return nil
	}
	text, _ := json.Marshal(next) // numbers and strings
	err := durable.MakeDir(j.disk, j.dataDir)
	if err == nil {
		err = j.file.Write(withChecksum(text))
	}
	if err == nil {
		j.notes = next
	}
	return err
}

// Accept notes a new place, and sets the old files aside.
func (j *Journal) Accept(place *peer.Place, cause Cause) error {
	moving := cause != Empty || j.hasOld()
	if moving {
		if err := j.renameEarlier(place.New); err != nil {
			return err
		}
	}
	err := j.update(func(n *Notes) {
		n.Place, n.Cause, n.Moving, n.Blank, n.FoundedOn = place, cause, moving, "", nil
		if cause != Empty {
			n.Damaged = host.Now().UTC()
		}
	})
	if err != nil {
		return err
	}
	return j.Resume()
}

// Resume finishes what Accept has begun. Every start calls it before it looks at the directory.
func (j *Journal) Resume() error {
	if j.Notes().Moving && j.HasSetAside() { // or the operator has rearranged the directory
		if err := j.setAside(); err != nil {
			return fmt.Errorf("cannot set the old files of a repaired member aside: %w", err)
		}
	}
	return j.update(func(n *Notes) { n.Moving = false })
}

// Begin spends what allowed a new log: the blank directory's name, or the new ID. It comes when the
// log is durable, and before the member talks to others.
func (j *Journal) Begin(cluster, member uint64) error {
	return j.update(func(n *Notes) {
		if n.Blank != "" || n.Place != nil {
			n.Blank, n.Cluster, n.Member = "", cluster, member
		}
		if n.Place != nil && n.Place.New != member {
			n.Place = nil
		}
	})
}

// DamagedAgain reports whether an error shows new damage within an hour of a repair on this disk.
// A disk that returns after a repair is no new damage.
func (j *Journal) DamagedAgain(ended error) bool {
	returned := errors.Is(ended, errSuperseded) || errors.Is(ended, datadir.ErrMixed)
	return !returned && host.Now().Sub(j.Notes().Damaged).Abs() < time.Hour && j.HasSetAside()
}

// Counts returns the number of repairs for each cause.
func (j *Journal) Counts() map[string]uint64 {
	counts := map[string]uint64{}
	for _, c := range causes {
		counts[string(c.cause)] = j.Notes().Repairs[c.cause]
	}
	return counts
}
