package audit

import (
	"strings"
	"time"

	"pando/internal/security/traffic"
)

const (
	// In each floodWindow, so many refusals of one address and user are recorded one by one. Further ones
	// are counted, floodBatch at most in one record, so that they push nothing out.
	floodWindow, floodStart, floodBatch = time.Minute, 100, 1000
	maxFloods                           = 1024
)

// floods are the clients that were refused in the current window.
type floods struct {
	began int64
	by    map[[2]string]*flood // by address and user
}

type flood struct {
	seen    int
	counted Record // of those that have no record yet
}

// Refused records a request that was not allowed. r has its action and key, and the name that the
// client has claimed. Any goroutine may call it.
func (l *Log) Refused(r Record, client *traffic.Client) {
	if l == nil || client == nil {
		return
	}
	claimed := r.User
	if r.SetClient(client); claimed != "" {
		r.User = claimed
	}
	if r.Flags |= Refusal; client.API == traffic.V3 {
		r.Flags |= ThroughV3
	}
	r.Time = l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream != nil || !l.count(&r) { // a collector gets each one
		l.addRefusal(r)
	}
}

// count reports whether a refusal is part of a flood, and counts it. The caller holds the mutex, as
// for the next two.
func (l *Log) count(r *Record) bool {
	if time.Duration(r.Time-l.floods.began).Abs() >= floodWindow || len(l.floods.by) >= maxFloods {
		l.recordFloods()
		l.floods = floods{r.Time, map[[2]string]*flood{}}
	}
	who := [2]string{r.Address, strings.Clone(cut(r.User, maxText))}
	f := l.floods.by[who]
	if f == nil {
		f = &flood{counted: Record{Flags: Refusal | Known, Action: "repeated", Address: who[0], User: who[1]}}
		l.floods.by[who] = f
	}
	if f.seen++; f.seen <= floodStart {
		return false
	}
	f.counted.Flags, f.counted.Time = f.counted.Flags|r.Flags&(KeyV2|KeyV3|ThroughV3), r.Time
	if f.counted.Count++; f.counted.Count >= floodBatch {
		l.recordFloods()
	}
	return true
}

// recordFloods records what has been counted.
func (l *Log) recordFloods() {
	for _, f := range l.floods.by {
		if f.counted.Count > 0 {
			l.addRefusal(f.counted)
			f.counted.Count = 0
		}
	}
}

func (l *Log) addRefusal(r Record) {
	last := l.tracks[refusals].open.To
	r.Position = later(Position{max(l.applied.Load(), l.started), uint64(r.Time)}, Position{last.Entry, last.Seq + 1})
	l.add(refusals, &r)
}
