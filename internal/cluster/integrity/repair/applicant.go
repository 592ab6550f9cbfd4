package repair

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/logging"
	"pando/internal/member/membership"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft/transport"
	"pando/raft/wal"
)

// Path is the route on the peer port. GET answers with a rules.Status. POST takes a rules.Request.
const Path = "/pando/repair"

const (
	statusTimeout = 2 * time.Second
	askTimeout    = 30 * time.Second
	// The pause between two attempts doubles from the first to the last.
	firstPause, lastPause = 50 * time.Millisecond, 400 * time.Millisecond
)

// answer is the leader's answer to a request.
type answer struct {
	rules.Ruling
	Place *peer.Place `json:"place,omitempty"`
}

// Applicant is a member that asks for its repair. One goroutine asks, and any may call ServeHTTP.
type Applicant struct {
	rules.Applicant
	Cause Cause
	// HasToken says that the member can join by --join if the leader will not repair it.
	HasToken bool

	journal *Journal
	log     *zap.Logger
	said    string // the last reason in the log
	saidAt  time.Time
}

// NewApplicant describes a member by its files. listed has the peer URLs of each other member that
// the settings name.
func NewApplicant(cfg *config.Config, j *Journal, cause Cause, mark string, listed [][]string, log *zap.Logger) *Applicant {
	a, n := &Applicant{Cause: cause, journal: j, log: log}, j.Notes()
	a.Request = rules.Request{
		New: config.MemberID(nil, rand.Text()), Name: cfg.Name, PeerURLs: cfg.AdvertisePeer, Empty: cause == Empty,
	}
	if !a.Empty || cfg.SelfManaged() {
		owner, _, _ := wal.Owner(j.disk, j.walDir)
		a.Cluster, a.Old, a.Mark = cmp.Or(owner.ClusterID, n.Cluster), cmp.Or(owner.NodeID, n.Member), mark
	}
	var voters []uint64
	for _, m := range n.Members {
		if m.Votes {
			voters = append(voters, m.ID)
		}
		if m.ID == n.Member && cfg.SelfManaged() {
			a.PeerURLs = m.PeerURLs
		} else if m.ID != n.Member {
			listed = append(listed, m.PeerURLs)
		}
	}
	a.OnlyVoter = slices.Equal(voters, []uint64{a.Old})
	for _, urls := range listed {
		if len(urls) > 0 && !slices.Contains(slices.Concat(a.PeerURLs, slices.Concat(a.Others...)), urls[0]) {
			a.Others = append(a.Others, urls)
		}
	}
	return a
}

// AllowFounding gives a blank directory its name, which lasts until it has a log.
func (a *Applicant) AllowFounding() error {
	a.Blank = cmp.Or(a.journal.Notes().Blank, rand.Text())
	return a.journal.update(func(n *Notes) { n.Blank = a.Blank })
}

// ServeHTTP is the whole peer port of a member that has no open log. A nil Applicant asks for nothing.
func (a *Applicant) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close")
	if a != nil && r.URL.Path == Path && r.Method == http.MethodGet {
		peer.Respond(w, rules.Status{Asks: a.Digest(), Blank: a.Blank})
		return
	}
	w.Header().Set("X-Server-Version", transport.ServerVersion)
	http.Error(w, "starting", http.StatusServiceUnavailable)
}

// Run asks until there is nothing more to wait for. After rules.Replace and rules.Found the directory
// is ready for the next start.
func (a *Applicant) Run(ctx context.Context, client peer.Client) (rules.Ruling, error) {
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		switch got, others := a.attempt(ctx, client); {
		case got.Action == rules.Replace && got.Place != nil:
			return got.Ruling, a.journal.Accept(got.Place, a.Cause)
		case ctx.Err() != nil: // the answers may be incomplete
			return got.Ruling, ctx.Err()
		case got.Action == rules.Found:
			return got.Ruling, a.journal.update(func(n *Notes) { n.FoundedOn = blanksOf(others) })
		case a.HasToken && (got.Action == rules.Refuse || got.Action == rules.Unreached):
			return rules.WithoutRepair.Because("%s", got.Reason), nil
		case got.Action == rules.Refuse, got.Action == rules.WithoutRepair:
			if a.Empty { // a recorded refounding has to keep the member from serving
				return got.Ruling, nil
			}
			return got.Ruling, a.journal.RecordCause("")
		case wait.Sleep(ctx, pause):
			a.report("this member serves no keys, and waits: " + got.Reason)
		}
	}
}

func blanksOf(answers []rules.Status) (blanks []string) {
	for _, s := range answers {
		if s.Blank != "" {
			blanks = append(blanks, s.Blank)
		}
	}
	return blanks
}

// report logs a new reason after a second at most, and repeats it each minute.
func (a *Applicant) report(text string) {
	if since := time.Since(a.saidAt); since >= time.Minute || text != a.said && since >= time.Second {
		a.said, a.saidAt = text, time.Now()
		finding, advice := logging.SplitAdvice(text + " (docs/reference/troubleshooting.md)")
		a.log.Warn(finding, zap.String("cause", string(a.Cause)), advice)
	}
}

// attempt asks the known members, those that they know, and then the leader.
func (a *Applicant) attempt(ctx context.Context, client peer.Client) (got answer, others []rules.Status) {
	others = surveyWidely(ctx, client, slices.Concat(a.Others...))
	next := rules.Next(a.Applicant, others)
	if next.Action == rules.Ask && a.Secret != nil && !strings.HasPrefix(next.Leader, "https:") {
		next = rules.Wait.Because("%s claims to lead, and has no TLS to protect the token", next.Leader)
	}
	if next.Action != rules.Ask {
		return answer{Ruling: next}, others
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if _, err := client.Post(ctx, Path, a.Request, &got, next.Leader); err != nil {
		got = answer{Ruling: rules.Wait.Because("the leader at %s does not answer: %v", next.Leader, err)}
	}
	return got, others
}

func urlsOf(members []peer.Member) (urls []string) {
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return slices.DeleteFunc(urls, membership.IsUnknownURL)
}

// LeadsWithout reports whether the cluster of a reply has a leader and a quorum if one member counts as silent.
func LeadsWithout(ctx context.Context, client peer.Client, r peer.Reply, id uint64) bool {
	return rules.LeadsWithout(r.Cluster, id, survey(ctx, client, append(urlsOf(r.Members), r.At)))
}

// surveyWidely is survey, also of the members that the answers name.
func surveyWidely(ctx context.Context, client peer.Client, known []string) []rules.Status {
	others := survey(ctx, client, known)
	var further []string
	for _, s := range others {
		further = append(further, urlsOf(s.Members)...)
	}
	further = slices.DeleteFunc(further, func(url string) bool { return slices.Contains(known, url) })
	return append(others, survey(ctx, client, further)...)
}

// survey returns the status of each peer port that answers in time.
func survey(ctx context.Context, client peer.Client, urls []string) []rules.Status {
	return slices.Collect(peer.All(ctx, client.Limit(statusTimeout), urls, func(ctx context.Context, url string) (rules.Status, error) {
		s := rules.Status{At: url}
		resp, err := client.Get(ctx, Path, &s, url)
		if resp != nil && resp.StatusCode == http.StatusNotFound {
			list, err := client.Members(ctx, url)
			return rules.Status{At: url, Older: true, Cluster: list.Cluster}, err
		}
		return s, err
	}))
}
