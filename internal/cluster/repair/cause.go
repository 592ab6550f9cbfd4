package repair

import (
	"errors"
	"strings"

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

// Finding says what is wrong with a member that has ended with an error, without the cure by hand.
func (c Cause) Finding(ended error) string {
	switch {
	case c == Quarantine:
		ended = ErrQuarantined
	case errors.Is(ended, errSuperseded):
		ended = errSuperseded
	}
	found, _, _ := strings.Cut(ended.Error(), ". ")
	return found
}
