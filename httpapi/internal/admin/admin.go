package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/store"
)

// member is the part of Member that tells what a member knows. Its methods change nothing.
type member interface {
	gate.Server
	MemberID() uint64
	// Healthy says whether writes are being applied.
	Healthy() bool
	// NotPando names the members that may be etcd: because of them the cluster keeps to the rules of etcd 2.3. It is nil
	// if all are Pando, and empty but not nil while the rules are still to change.
	NotPando() []string
}

// Member is the part of httpapi.Server that this package uses.
type Member interface {
	member
	// LastLeader returns the leader or, if there is none, the last leader that this process has known.
	LastLeader() uint64
	// CatchingUp reports whether the member follows a leader, but does not serve keys yet.
	CatchingUp() bool
	// AwaitMemberList waits until the member list can lead clients to the cluster. A patience other than 0
	// shortens the wait for the client URLs of a new cluster, for a client that would give up sooner.
	AwaitMemberList(ctx context.Context, patience time.Duration) error
	// ListedMembers returns the members, with the names of founders that have not started.
	ListedMembers() []store.Member
	// MemberRole is "replica" or "standby" for a member that does not vote, and otherwise "". It is
	// also "" for a member that is about to vote, as etcd 2.3 shows every new member.
	MemberRole(id uint64) string
	// AddMember, UpdateMember and RemoveMember change the membership; peer URLs are sorted. The errors are those of
	// package outcome, that of ctx, or what the log is told. The request timeout is kept here.
	AddMember(ctx context.Context, peerURLs []string) (store.Member, error)
	UpdateMember(ctx context.Context, id uint64, peerURLs []string) error
	RemoveMember(ctx context.Context, id uint64) error
	// Do is keysapi.Member.Write with the admission that ctx has.
	Do(ctx context.Context, c store.Command) (store.Result, error)
}

func setClusterID(w http.ResponseWriter, id uint64) {
	w.Header()["X-Etcd-Cluster-Id"] = []string{wire.HexID(id)}
}

// Uncached returns a handler that sends the result of answer as JSON, which no cache may keep.
func Uncached(g *gate.Gate, clusterID uint64, answer func(http.ResponseWriter, *http.Request) (any, error)) http.HandlerFunc {
	return g.OrMessage(func(w http.ResponseWriter, r *http.Request) error {
		setClusterID(w, clusterID)
		w.Header().Set("Cache-Control", "no-store")
		body, err := answer(w, r)
		if err == nil {
			wire.WriteJSON(w, http.StatusOK, body)
		}
		return err
	})
}

// newCollection returns a sub-router whose responses name the cluster.
func newCollection(clusterID uint64) chi.Router {
	router := chi.NewRouter()
	router.Use(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			setClusterID(w, clusterID)
			next.ServeHTTP(w, r)
		})
	})
	return router
}

// paced gives each piece of a response its deadline.
type paced struct {
	w        http.ResponseWriter
	schedule httpconn.Pace
}

func (p *paced) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, httpconn.MaxUnsent) {
		// The error is ignored, because only connections support deadlines.
		_ = http.NewResponseController(p.w).SetWriteDeadline(p.schedule.Next(len(piece), httpconn.PaceTimeout))
		n, err := p.w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
