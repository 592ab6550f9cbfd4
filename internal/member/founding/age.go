package founding

import (
	"crypto/rand"
	"encoding/base32"
	"encoding/binary"
	"time"

	"pando/internal/host"
)

// A member that founds a cluster alone has nobody to ask whether that cluster exists already. So the
// member appends the time to its mark, and gives way to an earlier cluster during the first hour.
// Every release accepts the longer mark.

const (
	probation    = time.Hour
	randomLength = 26 // of a mark
)

var timeEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// fresh returns a new mark.
func (m *Mark) fresh() string {
	mark := rand.Text()[:randomLength]
	if !m.FoundedAlone() {
		return mark
	}
	return mark + timeEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(host.Now().Unix())))
}

// FoundedAlone reports whether this process has founded a cluster of one member, or continues a
// founding that was interrupted before Serving.
func (m *Mark) FoundedAlone() bool { return !m.foundedAlone.IsZero() }

func (m *Mark) setFoundedAlone(alone bool) {
	m.foundedAlone = time.Time{}
	if alone {
		m.foundedAlone = time.Now()
	}
	m.unserved.Store(alone)
}

// Serving records that the member is about to serve keys, so that its next start is no founding. The
// record is durable when Serving returns, unless the disk fails. Tend then retries.
func (m *Mark) Serving() {
	if m.unserved.Swap(false) {
		m.saveOrWarn()
	}
}

// OnProbation reports whether a single member has founded this cluster on an empty directory, less
// than an hour ago. The founding process does not depend on the wall clock for that.
func (m *Mark) OnProbation() bool {
	if m.FoundedAlone() {
		return time.Since(m.foundedAlone) < probation
	}
	mark := m.String()
	seconds, err := timeEncoding.DecodeString(mark[min(len(mark), randomLength):])
	if err != nil || len(seconds) != 4 {
		return false
	}
	return host.Now().Sub(time.Unix(int64(binary.BigEndian.Uint32(seconds)), 0)).Abs() < probation
}
