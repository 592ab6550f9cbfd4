package admin

import (
	"encoding/json"
	"net/http"
	"time"

	"pando/httpapi/internal/wire"
	"pando/internal/monitoring/peerstats"
	"pando/store"
)

// Statistics is what /v2/stats tells of (docs/dev/spec/cluster.md, section 4). Its methods may be called from any
// goroutine.
type Statistics interface {
	// Started is when this member started, LeaderSince when it learned who leads.
	Started() time.Time
	LeaderSince() time.Time
	// Appends are the appends that this member has sent and received.
	Appends() (sent, received peerstats.Traffic)
	// Follower is what is known of another member.
	Follower(id uint64) peerstats.Follower
	// Operations are the store's counters.
	Operations() store.Stats
}

// Stats serves the routes below /v2/stats (docs/dev/spec/cluster.md, section 4).
type Stats struct {
	Server      member
	Statistics  Statistics
	Directories func() any
}

// selfStats is the document of /v2/stats/self. The rates are left out while they are zero.
type selfStats struct {
	Name       string `json:"name"`
	ID         string `json:"id"`
	State      string `json:"state"`
	StartTime  string `json:"startTime"`
	LeaderInfo struct {
		Leader    string `json:"leader"`
		Uptime    string `json:"uptime"`
		StartTime string `json:"startTime"`
	} `json:"leaderInfo"`
	RecvCount     uint64  `json:"recvAppendRequestCnt"`
	RecvRate      float64 `json:"recvPkgRate,omitempty"`
	RecvBandwidth float64 `json:"recvBandwidthRate,omitempty"`
	SendCount     uint64  `json:"sendAppendRequestCnt"`
	SendRate      float64 `json:"sendPkgRate,omitempty"`
	SendBandwidth float64 `json:"sendBandwidthRate,omitempty"`
}

// ServeSelf says what this member does, as it sees it.
func (st *Stats) ServeSelf(w http.ResponseWriter, r *http.Request) {
	id, leader := st.Server.MemberID(), st.Server.Leader()
	self, _ := st.Server.View().Member(id)
	s := selfStats{Name: self.Name, ID: wire.HexID(id), State: "StateFollower", StartTime: st.Statistics.Started().Format(time.RFC3339Nano)}
	if leader == id {
		s.State = "StateLeader"
	}
	var since time.Time // the zero time until somebody leads, as in etcd
	uptime := time.Duration(0)
	if leader != 0 {
		s.LeaderInfo.Leader = wire.HexID(leader)
		since = st.Statistics.LeaderSince()
		uptime = time.Since(since)
	}
	s.LeaderInfo.Uptime, s.LeaderInfo.StartTime = uptime.String(), since.Format(time.RFC3339Nano)
	sent, received := st.Statistics.Appends()
	s.RecvCount, s.RecvRate, s.RecvBandwidth = received.Count, received.Rate.Packages, received.Rate.Bytes
	s.SendCount, s.SendRate, s.SendBandwidth = sent.Count, sent.Rate.Packages, sent.Rate.Bytes
	writeStats(w, s)
}

// followerStats is a member in the document of /v2/stats/leader; times are in milliseconds.
type followerStats struct {
	Latency struct {
		Current           float64 `json:"current"`
		Average           float64 `json:"average"`
		StandardDeviation float64 `json:"standardDeviation"`
		Minimum           float64 `json:"minimum"`
		Maximum           float64 `json:"maximum"`
	} `json:"latency"`
	Counts struct {
		Fail    uint64 `json:"fail"`
		Success uint64 `json:"success"`
	} `json:"counts"`
}

// ServeLeader says how the leader reaches the others. Only it knows.
func (st *Stats) ServeLeader(w http.ResponseWriter, r *http.Request) {
	id := st.Server.MemberID()
	if st.Server.Leader() != id {
		wire.WriteMessage(w, http.StatusForbidden, "not current leader")
		return
	}
	followers := map[string]followerStats{}
	for _, m := range st.Server.View().Members() {
		if m.ID == id {
			continue
		}
		var f followerStats
		known := st.Statistics.Follower(m.ID)
		f.Latency.Current, f.Latency.Average, f.Latency.StandardDeviation = known.Current, known.Average, known.StandardDeviation
		f.Latency.Minimum, f.Latency.Maximum = known.Minimum, known.Maximum
		f.Counts.Fail, f.Counts.Success = known.Fail, known.Success
		followers[wire.HexID(m.ID)] = f
	}
	writeStats(w, struct {
		Leader    string                   `json:"leader"`
		Followers map[string]followerStats `json:"followers"`
	}{wire.HexID(id), followers})
}

// ServeStore shows the store's counters.
func (st *Stats) ServeStore(w http.ResponseWriter, r *http.Request) {
	writeStats(w, st.Statistics.Operations())
}

// ServeDirectories shows how often each top-level directory was asked for.
func (st *Stats) ServeDirectories(w http.ResponseWriter, _ *http.Request) {
	wire.WriteJSON(w, http.StatusOK, map[string]any{"directories": st.Directories()})
}

// writeStats sends a document without a newline.
func writeStats(w http.ResponseWriter, document any) {
	text, err := json.Marshal(document)
	if err != nil { // a number that JSON does not have; there is none
		wire.WriteMessage(w, http.StatusInternalServerError, "Internal Server Error")
		return
	}
	w.Header()["Content-Type"] = wire.TypeJSON
	_, _ = w.Write(text)
}
