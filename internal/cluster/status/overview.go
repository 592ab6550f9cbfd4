package status

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"pando/internal/cluster/sites"
	"pando/internal/cluster/status/overview"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
)

// overviewAge is how long an overview is used again, however many pages ask.
const overviewAge = time.Second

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
func (r *Reporter) look() overview.Cluster {
	st, v := r.Member.Status(), r.Member.View()
	all := overview.Cluster{
		Self: raft.FormatID(st.MemberID), V2: r.Guard.Serves(v, access.WithV2), V3: r.Gate.Serves(),
		Shares: len(v.CompleteShares()), Raised: r.Member.Database().Usage().Alarms,
		Members: peer.Each(r.Member.ListedMembers(), r.lookAt), Passwords: r.Guard.HasPasswords(),
		SiteDanger: sites.Danger(r.Member),
	}
	if st.Leader != 0 {
		all.Leader = raft.FormatID(st.Leader)
	}
	all.Judge()
	return all
}

func (r *Reporter) lookAt(m store.Member) overview.Member {
	seen := overview.Member{
		ID: raft.FormatID(m.ID), Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs,
		Connected: r.Links.Active(m.ID), Learner: r.Member.IsLearner(m.ID), Replica: r.Member.IsReplica(m.ID),
		Site: m.Site, AvoidsLeadership: m.AvoidsLeadership,
	}
	if found, ok := r.Checker.Verdict().Findings[m.ID]; ok {
		seen.Differs = found.Kind.Advice()
	}
	if m.ID == r.Member.MemberID() {
		seen.Connected, seen.Status = true, new(r.checkup(context.Background()))
		return seen
	}
	limit := checkupTimeout
	if seen.Connected {
		limit = r.forDistance(limit)
	}
	var err error
	seen.Status, err = r.ask(context.Background(), m.ID, fullCheckup, limit)
	if !seen.Connected || (err != nil && compat.IsPando(m)) {
		self := raft.FormatID(r.Member.MemberID())
		seen.MissedBy = []string{self}
		if err != nil {
			seen.PeerErrors = map[string]string{self: fmt.Sprintf("%.400s", err)}
		}
	}
	return seen
}
