package repair

import (
	"errors"

	"pando/internal/host/datadir"
	"pando/raft"
	"pando/raft/wal"
)

// Cause is why a member is repaired. The values are stored, and are labels of a metric.
type Cause string

// The causes.
const (
	Log        Cause = "log" // or the snapshot that it follows
	Database   Cause = "database"
	Rollback   Cause = "rollback"
	Quarantine Cause = "quarantine"
	Empty      Cause = "empty"
)

var (
	// ErrEmpty ends the start of a member without data, which has to ask the others first.
	ErrEmpty = errors.New("this member has no data")
	// ErrQuarantined stands for a quarantine.
	ErrQuarantined = errors.New("this member is quarantined")

	errSuperseded = errors.New("this member's directory is from before an earlier repair, which gave it a new ID")
)

// causes has the classes of errors, the more special first.
var causes = []struct {
	class error
	cause Cause
}{
	{raft.ErrLogTooShort, Rollback}, {errSuperseded, Rollback}, {ErrQuarantined, Quarantine}, {ErrEmpty, Empty},
	{datadir.ErrDatabase, Database}, {datadir.ErrDamaged, Log}, {wal.ErrDamaged, Log},
}

// CauseOf returns "" for an error that no repair cures.
func CauseOf(err error) Cause {
	for _, c := range causes {
		if errors.Is(err, c.class) {
			return c.cause
		}
	}
	return ""
}

// Finding is what is wrong with a member that has ended with an error. A removal is only the effect.
func (c Cause) Finding(ended error) error {
	switch {
	case c == Quarantine:
		return ErrQuarantined
	case errors.Is(ended, errSuperseded):
		return errSuperseded
	}
	return ended
}
