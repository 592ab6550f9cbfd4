package server

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pando/config"
	"pando/internal/cluster/ca"
	"pando/internal/guard/access"
	"pando/internal/host/room"
	"pando/metrics"
	"pando/raft"
	"pando/store"
)

// statusPath is where members ask each other how they are. It is Pando's own and only on the peer port.
const statusPath = "/pando/status"

const (
	statusTimeout = time.Second // for one member's answer
	overviewAge   = time.Second // how long an overview is used again, however many pages ask
	timingAge     = time.Minute // how long a time that was measured says how a disk or a member is
)

// memberStatus is how a member is, in its own words.
type memberStatus struct {
	ID       string  `json:"id,omitempty"` // 1.1.0 does not send it
	Version  string  `json:"version"`
	Applied  uint64  `json:"applied"`     // index of the last applied entry
	Sync     float64 `json:"syncSeconds"` // a sync of its log, mean of the last few; 0 if none was lately
	DiskFree int64   `json:"diskFree"`    // bytes, on the fuller disk if the log has its own
	DiskFull bool    `json:"diskFull"`
	V3Full   bool    `json:"v3Full"`  // no room for v3 keys, on the disk or within the quota
	V3Bytes  int64   `json:"v3Bytes"` // in use in its v3 database
	V3Quota  int64   `json:"v3Quota"` // 0: there is none
	// Quarantined: it serves no keys, because its data differs.
	Quarantined bool `json:"quarantined"`
	HasV3       bool `json:"hasV3"` // it has a database for v3 keys
	// Backup is left out if it has no scheduled backups.
	Backup *backupStatus `json:"backup,omitempty"`
	// Certificate is left out unless it is self-managed.
	Certificate *certificateStatus `json:"certificate,omitempty"`
	// Appends are, on the leader, the seconds that each follower took to acknowledge the last few appends, by ID. Those that got
	// none lately are left out.
	Appends map[string]float64 `json:"appends,omitempty"`
}

// certificateStatus is about the first to end of the certificates that a member shows to peers and
// to clients.
type certificateStatus struct {
	Left float64 `json:"leftSeconds"` // negative once it has expired
	Life float64 `json:"lifeSeconds"` // of a new one
}

// memberOverview is a member as another one sees it.
type memberOverview struct {
	ID         string        `json:"id"`
	Name       string        `json:"name"` // "" before it has ever started
	ClientURLs []string      `json:"clientURLs"`
	PeerURLs   []string      `json:"peerURLs"`
	Connected  bool          `json:"connected"`
	Learner    bool          `json:"learner"` // has no vote
	Replica    bool          `json:"replica"` // a learner that serves clients and waits for no promotion
	Status     *memberStatus `json:"status"`  // null: it did not answer, or is an etcd
	// Differs says how its data differs from the others', and what to do.
	Differs string `json:"differs,omitempty"`
}

// overview answers how all members are, from any of them.
type overview struct {
	*server
	mu   sync.Mutex // held while the members are asked
	at   time.Time
	text []byte
}

// ServeHTTP answers with an overview that is a second old at most.
func (o *overview) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	o.mu.Lock()
	if o.text == nil || time.Since(o.at) > overviewAge {
		o.text, _ = json.Marshal(o.look()) // nothing in it can fail
		o.at = time.Now()
	}
	text := o.text
	o.mu.Unlock()
	w.Header()["Content-Type"] = []string{"application/json"}
	_, _ = w.Write(text) // the client may have left
}

// clusterOverview is the document that the page gets. Anybody may read it, so it names no key and
// no directory.
type clusterOverview struct {
	Self    string           `json:"self"`
	Leader  string           `json:"leader"` // "" if none is known
	Members []memberOverview `json:"members"`
	V2      bool             `json:"v2"` // this member serves the API
	V3      bool             `json:"v3"`
	Shares  int              `json:"shares"`
	Raised  []string         `json:"raised,omitempty"` // alarms that hold until they are disarmed
}

// look asks all members at the same time.
func (o *overview) look() clusterOverview {
	ctx, cancel := context.WithTimeout(noContext, statusTimeout)
	defer cancel()
	st, members := o.node.Status(), o.View().Members()
	all := clusterOverview{Self: raft.FormatID(st.MemberID), Members: make([]memberOverview, len(members))}
	all.V2, all.V3 = o.guard.Serves(o.View(), access.WithV2), o.v3Version() != ""
	all.Shares, all.Raised = len(o.View().CompleteShares()), o.machine.Database().Usage().Alarms
	if st.Leader != 0 {
		all.Leader = raft.FormatID(st.Leader)
	}
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { all.Members[i] = o.lookAt(ctx, m, m.ID == st.MemberID) })
	}
	asking.Wait()
	return all
}

func (o *overview) lookAt(ctx context.Context, m store.Member, self bool) memberOverview {
	seen := memberOverview{ID: raft.FormatID(m.ID), Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs}
	seen.Learner, seen.Replica = slices.Contains(o.node.Learners(), m.ID), o.isReplica(m.ID)
	if found, ok := o.equal.Verdict().Findings[m.ID]; ok {
		seen.Differs = found.Kind.Advice()
	}
	if self {
		now := o.status()
		seen.Connected, seen.Status = true, &now
		return seen
	}
	seen.Connected = !o.transport.ActiveSince(m.ID).IsZero()
	if m.Name == "" {
		return seen
	}
	code, answer, err := o.transport.Ask(ctx, m.ID, statusPath, nil)
	var now memberStatus
	if err != nil || code != http.StatusOK || json.Unmarshal(answer, &now) != nil {
		return seen
	}
	// Another member may have its address by now. Streams are connected only with the right one.
	if now.ID == seen.ID || now.ID == "" && seen.Connected {
		seen.Status = &now
	}
	return seen
}

// status is how this member is.
func (s *server) status() memberStatus {
	st := s.node.Status()
	now := memberStatus{
		Version: config.Version, Applied: st.Applied, Sync: s.syncs.mean().Seconds(),
		DiskFree: room.Free(s.cfg.DataDir, s.cfg.WALDir), DiskFull: st.DiskFull, Backup: s.backupStatus(),
	}
	now.ID, now.Certificate = raft.FormatID(st.MemberID), s.certificateStatus()
	now.HasV3 = s.machine.Database().IsOpen()
	now.V3Full = s.v3.server != nil && s.v3.server.OutOfSpace()
	usage := s.machine.Database().Usage()
	now.V3Bytes, now.V3Quota, now.Quarantined = usage.Bytes, usage.Quota, s.equal.Refusal() != nil
	if st.Leader == st.MemberID {
		now.Appends = map[string]float64{}
		for _, m := range s.View().Members() {
			if f := s.peers.stats.Follower(m.ID); time.Since(f.Timed) < timingAge {
				now.Appends[raft.FormatID(m.ID)] = f.Recent / 1000
			}
		}
	}
	return now
}

// certificateStatus leaves out a file that cannot be read: the member serves with what it has loaded.
func (s *server) certificateStatus() (first *certificateStatus) {
	if s.identity == nil {
		return nil
	}
	for pair, end := range s.identity.Ends() {
		left := time.Until(end).Seconds()
		if (pair == ca.MemberPair || pair == ca.ServerPair) && (first == nil || left < first.Left) {
			first = &certificateStatus{Left: left, Life: s.cfg.Enrollment.CertLifetime.Seconds()}
		}
	}
	return first
}

// v3State is what a scrape reads of the v3 API.
func (s *server) v3State() metrics.V3State {
	usage := s.machine.Database().Usage()
	return metrics.V3State{
		Leases: usage.Leases, Alarms: len(usage.Alarms), Shares: len(s.View().CompleteShares()),
		NoSpace: s.v3.server != nil && s.v3.server.RefusesWrites(),
	}
}

// answerStatus answers another member.
func (s *server) answerStatus(context.Context, []byte) (int, []byte) {
	text, _ := json.Marshal(s.status()) // nothing in it can fail
	return http.StatusOK, text
}

// syncTimes is the mean time of the last syncs of the log: each weighs an eighth less than the next. Any goroutine may call its
// methods; of two syncs that end at the same moment one may be left out.
type syncTimes struct {
	nanoseconds atomic.Int64
	last        atomic.Int64 // when the last one ended, as Unix time in nanoseconds
}

func (s *syncTimes) add(took time.Duration) {
	before := s.nanoseconds.Load()
	if before == 0 {
		before = int64(took)
	}
	s.nanoseconds.Store(before + (int64(took)-before)/8)
	s.last.Store(time.Now().UnixNano())
}

// mean is 0 if there was no sync lately.
func (s *syncTimes) mean() time.Duration {
	if time.Since(time.Unix(0, s.last.Load())) > timingAge {
		return 0
	}
	return time.Duration(s.nanoseconds.Load())
}
