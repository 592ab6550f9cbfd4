package status

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"pando/internal/cluster/peer"
	"pando/internal/cluster/sites"
	"pando/internal/guard/access"
	"pando/raft"
	"pando/store"
)

// overviewAge is how long an overview is used again, however many pages ask.
const overviewAge = time.Second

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
	// Passwords: at least one API has authentication on.
	Passwords bool `json:"passwords"`
	// SiteDanger says which site the quorum depends on, and what helps.
	SiteDanger string `json:"siteDanger,omitempty"`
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

	Site             string `json:"site,omitempty"`
	AvoidsLeadership bool   `json:"avoidsLeadership,omitempty"`
}

// ServeHTTP answers with an overview that is a second old at most.
func (r *Reporter) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	r.mu.Lock()
	if time.Since(r.askedAt) > overviewAge {
		r.overview, _ = json.Marshal(r.look()) // nothing in it can fail
		r.askedAt = time.Now()
	}
	text := r.overview
	r.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(text) // the client may have left
}

// look asks all members at the same time.
func (r *Reporter) look() clusterOverview {
	st, v := r.Member.Status(), r.Member.View()
	all := clusterOverview{
		Self: raft.FormatID(st.MemberID), V2: r.Guard.Serves(v, access.WithV2), V3: r.Gate.Serves(),
		Shares: len(v.CompleteShares()), Raised: r.Member.Database().Usage().Alarms,
		Members: peer.Each(v.Members(), r.lookAt), Passwords: r.Guard.HasPasswords(),
		SiteDanger: sites.Danger(r.Member),
	}
	if st.Leader != 0 {
		all.Leader = raft.FormatID(st.Leader)
	}
	return all
}

func (r *Reporter) lookAt(m store.Member) memberOverview {
	seen := memberOverview{
		ID: raft.FormatID(m.ID), Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs,
		Connected: r.Links.Active(m.ID), Learner: r.Member.IsLearner(m.ID), Replica: r.Member.IsReplica(m.ID),
		Site: m.Site, AvoidsLeadership: m.AvoidsLeadership,
	}
	if found, ok := r.Checker.Verdict().Findings[m.ID]; ok {
		seen.Differs = found.Kind.Advice()
	}
	switch {
	case m.ID == r.Member.MemberID():
		seen.Connected, seen.Status = true, new(r.status())
	case m.Name != "":
		seen.Status = r.ask(context.Background(), m.ID)
	}
	return seen
}
