package offsite

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"pando/internal/network/peer"
	"pando/raft/wal"
)

const (
	format      = 1
	aboutName   = "about.age"
	baseName    = "base.age"
	logPattern  = "log-%016d.age"
	signPattern = "alive-%010d.age" // a sign of life: one line of JSON with a reach
	nameTime    = "20060102T150405Z"
)

func logName(first uint64) string { return fmt.Sprintf(logPattern, first) }

// numbered returns the names that follow a pattern with one number, in the order of that number.
func numbered(names []string, pattern string) (found []string) {
	for _, name := range names {
		var number uint64
		_, err := fmt.Sscanf(name, pattern, &number)
		if err == nil && name == fmt.Sprintf(pattern, number) {
			found = append(found, name)
		}
	}
	slices.Sort(found)
	return found
}

func chainName(number uint64, now time.Time, mark string) string {
	return fmt.Sprintf("%06d-%s-%s-%s", number, now.UTC().Format(nameTime), mark, rand.Text()[:8])
}

var chainPattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\d{6,18})-(\w+)-(\w+)-\w+$`)
})

// parseChain returns nil for a foreign name.
func parseChain(name string) *chain {
	parts := chainPattern().FindStringSubmatch(name)
	if parts == nil {
		return nil
	}
	begun, err := time.Parse(nameTime, parts[2])
	if err != nil {
		return nil
	}
	number, _ := strconv.ParseUint(parts[1], 10, 64) // the pattern allows only digits
	return &chain{name: name, number: number, begun: begun, mark: parts[3]}
}

// micros is a time in microseconds. In the bucket it counts from 1970.
type micros int64

func (m micros) time() time.Time { return time.UnixMicro(int64(m)).UTC() }

// String is exact, so that --restore finds the same state by it.
func (m micros) String() string { return m.time().Format(time.RFC3339Nano) }

// point is a state that the leader has published.
type point struct {
	Entry    uint64 `json:"entry"` // the index in the log
	Term     uint64 `json:"term"`
	Index    uint64 `json:"index"`    // of the v2 API
	Revision uint64 `json:"revision"` // of the v3 API
	Time     micros `json:"time"`
}

func (p point) position() wal.Position { return wal.Position{Index: p.Entry, Term: p.Term} }

// reach says how far a chain goes with one of its objects.
type reach struct {
	Last    point         `json:"last"`
	Until   micros        `json:"until"` // Last was still the cluster's state at this time
	Members []peer.Member `json:"members"`
}

// about is the content of about.age, as one line of JSON. Its reach is the base's.
type about struct {
	Format int `json:"format"`
	reach
	Every   time.Duration `json:"every"`
	Restore string        `json:"restore,omitempty"`
	CACert  string        `json:"caCertificate,omitempty"` // in PEM
	CAKey   string        `json:"caKey,omitempty"`
}

var errLaterFormat = errors.New("it has a later format: use the newer release of Pando that wrote it")

func (a *about) read(r *bufio.Reader) error {
	err := readHead(r, a)
	if a.Format > format {
		return errLaterFormat
	}
	return err
}

// logHead is the first line of a log object, in JSON. The entries follow, little-endian:
//
//	8 bytes index | 8 bytes term | 1 byte type | 4 bytes length | data
type logHead struct {
	reach
	// AfterBase says that the chain had its base. It tells a lost base from an unfinished upload.
	AfterBase bool    `json:"afterBase"`
	Points    []point `json:"points"`
}

func readHead(r *bufio.Reader, into any) error {
	line, err := r.ReadBytes('\n')
	if err != nil && err != io.EOF {
		return err
	}
	return json.Unmarshal(line, into)
}

const entryHead = 21

func writeEntry(w *bufio.Writer, e wal.Entry) error {
	head := binary.LittleEndian.AppendUint64(w.AvailableBuffer(), e.Index)
	head = append(binary.LittleEndian.AppendUint64(head, e.Term), e.Type)
	_, _ = w.Write(binary.LittleEndian.AppendUint32(head, uint32(len(e.Data)))) // an error repeats
	_, err := w.Write(e.Data)
	return err
}

func readEntry(r io.Reader) (wal.Entry, error) {
	var head [entryHead]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return wal.Entry{}, errDamaged
	}
	e := wal.Entry{Index: binary.LittleEndian.Uint64(head[:]), Term: binary.LittleEndian.Uint64(head[8:]), Type: head[16]}
	// Memory grows with the data that arrives, whatever the length claims.
	for size := int(binary.LittleEndian.Uint32(head[17:])); len(e.Data) < size; {
		have := len(e.Data)
		e.Data = append(e.Data, make([]byte, min(size-have, 1<<20))...)
		if _, err := io.ReadFull(r, e.Data[have:]); err != nil {
			return e, errDamaged
		}
	}
	return e, nil
}
