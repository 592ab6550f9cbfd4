package transport

import (
	"net/http"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"pando/internal/network/admission"
)

// maxAnnounced is how many URLs of an unknown sender are passed on.
const maxAnnounced = 4

const markHeader, urlsHeader = "X-Pando-Founding", "X-PeerURLs"

var errFounding = &refusal{
	status: http.StatusPreconditionFailed,
	body: "this cluster was founded twice: the two members have the same cluster ID but different data, and ignore each other. " +
		"Members that lost their disks have begun anew, and the earlier keys are on those that did not (docs/reference/troubleshooting.md)",
}

// Announce replaces Config.PeerURLs in later requests.
func (t *Transport) Announce(urls []string) { t.announced.Store(new(strings.Join(urls, ","))) }

// identify adds the headers by which a peer that does not know this member can admit it.
func (t *Transport) identify(r *http.Request) {
	r.Header.Set(urlsHeader, *t.announced.Load())
	if mark := t.cfg.Handler.FoundingMark(); mark != "" {
		r.Header.Set(markHeader, mark)
	}
}

// judge applies the rule of admission to a request, and tells the Handler whom it has met.
func (t *Transport) judge(r *http.Request, from uint64) admission.Verdict {
	self := admission.Receiver{Cluster: t.cfg.ClusterID, ID: t.cfg.MemberID}
	cluster, _ := parseID(r.Header.Get("X-Etcd-Cluster-ID")) // 0 is no cluster's
	sender := admission.Sender{
		Cluster: cluster, ID: from, Mark: r.Header.Get(markHeader),
		Removed: t.cfg.Handler.Removed(from), Known: t.cfg.Handler.Member(from),
	}
	self.Mark, self.Leaderless = t.cfg.Handler.FoundingMark(), t.cfg.Handler.Leaderless()
	verdict := admission.Judge(self, sender)
	if verdict != admission.OtherCluster && self.Mark == "" && sender.Mark != "" {
		t.cfg.Handler.MetMarked(from)
	}
	if verdict == admission.Greet {
		t.cfg.Handler.MetUnknown(from, announcedIn(r))
	}
	if verdict != admission.Accept && verdict != admission.Removed {
		t.cfg.Refused(from, announcedIn(r), verdict == admission.OtherFounding)
	}
	return verdict
}

// announcedIn returns the sender's peer URLs, or nil if one of them is invalid.
func announcedIn(r *http.Request) (urls []string) {
	texts := strings.SplitN(r.Header.Get(urlsHeader), ",", maxAnnounced+1)
	parsed, _ := types.NewURLs(texts[:min(len(texts), maxAnnounced)])
	for _, u := range parsed {
		urls = append(urls, u.Scheme+"://"+u.Host)
	}
	return urls
}
