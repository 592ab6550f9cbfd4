package repair

import (
	"strings"

	"pando/internal/network/peer"
)

// Refounded ends a single server that has founded a new cluster, although it is a member of an
// earlier cluster. It has none of that cluster's data, so its repair has the cause Empty.
type Refounded struct {
	Caller peer.Member // of the earlier cluster
}

func (r *Refounded) Error() string {
	return "this server has begun a new cluster on an empty directory, but it is a member of an earlier " +
		"cluster, which has called from " + strings.Join(r.Caller.PeerURLs, ",")
}

// RecordRefounding durably records the finding for later starts. It also records the calling peer,
// which the repair can then contact.
func (j *Journal) RecordRefounding(r *Refounded) error {
	if err := j.update(func(n *Notes) { n.Members = []peer.Member{r.Caller} }); err != nil {
		return err
	}
	return j.RecordCause(Empty)
}

// RecordedRefounding returns the finding of RecordRefounding, or nil.
func (j *Journal) RecordedRefounding() *Refounded {
	members := j.Notes().Members
	if j.RecordedCause() != Empty || len(members) == 0 {
		return nil
	}
	return &Refounded{members[0]}
}

// KeepFounding durably records that the cluster with this mark must not give way to an earlier cluster.
func (j *Journal) KeepFounding(mark string) error {
	return j.update(func(n *Notes) { n.Kept = mark })
}

// KeepsFounding reports whether KeepFounding has recorded this mark.
func (j *Journal) KeepsFounding(mark string) bool { return mark != "" && j.Notes().Kept == mark }
