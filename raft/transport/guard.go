package transport

import (
	"fmt"
	"net/http"
	"path"
	"strconv"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/network/admission"
	"pando/internal/wait"
)

// refusal is the answer to a request that is not carried out.
type refusal struct {
	status int
	body   string
	json   bool
}

// The refusals that etcd's peers know by their texts.
var (
	errVersion  = &refusal{status: http.StatusPreconditionFailed, body: "incompatible version"}
	errCluster  = &refusal{status: http.StatusPreconditionFailed, body: "cluster ID mismatch"}
	errReceiver = &refusal{status: http.StatusPreconditionFailed, body: "to field mismatch"}
	errPath     = &refusal{status: http.StatusNotFound, body: "invalid path"}
	errFrom     = &refusal{status: http.StatusNotFound, body: "invalid from"}
	errUnknown  = &refusal{status: http.StatusNotFound, body: "error sender not found"}
	errNotYet   = &refusal{status: http.StatusNotFound, body: errUnknown.body} // to a member, which tries again
	errGone     = &refusal{status: http.StatusGone, body: "removed member"}
	errRemoved  = &refusal{
		status: http.StatusForbidden, body: `{"message":"cannot process message from removed member"}`, json: true,
	}
	errStranger = &refusal{
		status: http.StatusPreconditionFailed, body: "only pando can join a cluster of pandos: stop this etcd, or start pando in its place",
	}
	errStopping = &refusal{status: http.StatusServiceUnavailable, body: "stopping"}
)

func (e *refusal) Error() string { return e.body }

func badRequest(format string, args ...any) *refusal {
	return &refusal{status: http.StatusBadRequest, body: fmt.Sprintf(format, args...)}
}

func (e *refusal) writeTo(w http.ResponseWriter) {
	if !e.json {
		http.Error(w, e.body, e.status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(e.status)
	fmt.Fprint(w, e.body)
}

// newRoutes puts what is ours in front of rafthttp, which gets to see nothing that it would choke on.
func (t *Transport) newRoutes() http.Handler {
	behind := t.raft.Handler()
	mux := http.NewServeMux()
	mux.Handle("POST "+rafthttp.RaftPrefix, t.membersOnly(senderOf, errRemoved, t.post))
	mux.Handle("POST "+rafthttp.RaftSnapshotPrefix, t.membersOnly(senderOf, errRemoved, t.receiveSnapshot))
	mux.Handle("GET "+presencePath, t.membersOnly(senderOf, errGone, t.holdPresence))
	mux.Handle("GET "+rafthttp.RaftStreamPrefix+"/", t.membersOnly(senderOfStream, errGone,
		func(w http.ResponseWriter, r *http.Request, from uint64) *refusal {
			if !t.await(r, func() bool { return t.isProven(from) }) {
				return errNotYet
			}
			forThisMember := r.Header.Get("X-Raft-To") == hex(t.cfg.MemberID)
			if forThisMember && path.Dir(r.URL.Path) == rafthttp.RaftStreamPrefix+"/message" {
				t.cfg.Connected(from)
			}
			defer t.streams.open(servedStream{from, appendsConn(r)}, http.NewResponseController(w))()
			behind.ServeHTTP(w, r)
			return nil
		}))
	mux.Handle(rafthttp.ProbingPrefix, behind)
	return mux
}

// served carries out a request of a member, or returns why not, before it has written anything.
type served func(w http.ResponseWriter, r *http.Request, from uint64) *refusal

// membersOnly admits only members of this cluster that speak our version.
// Stop waits for what is being served.
func (t *Transport) membersOnly(sender func(*http.Request) (uint64, *refusal), removed *refusal, next served) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !t.enter() {
			errStopping.writeTo(w)
			return
		}
		defer t.leave()
		w.Header().Set("X-Server-Version", ServerVersion)
		w.Header().Set("X-Etcd-Cluster-ID", hex(t.cfg.ClusterID))
		from, refused := t.checkSender(r, sender, removed)
		if refused == nil {
			r.Header.Del(urlsHeader) // rafthttp would believe it unchecked
			refused = next(w, r, from)
		}
		if refused != nil {
			t.logRefusal(r, refused)
			refused.writeTo(w)
		}
	})
}

// logRefusal warns, unless a change of the members explains the refusal: they learn of it one by one.
func (t *Transport) logRefusal(r *http.Request, refused *refusal) {
	from := logging.Shorten(r.Header.Get("X-Server-From"))
	switch refused {
	case errNotYet, errProcessing:
	case errGone, errRemoved:
		t.nonMembers.Do(func() { t.log.Info("told a member that it was removed", zap.String("id", from)) })
	case errUnknown:
		t.nonMembers.Do(func() {
			t.log.Info("refused a peer that this member does not know yet", zap.String("id", from),
				zap.String("remote", r.RemoteAddr))
		})
	default:
		t.warnSeldom("refused a request of a peer", zap.String("path", logging.Shorten(r.URL.Path)), zap.String("remote", r.RemoteAddr),
			zap.String("from", from), zap.Int("status", refused.status), zap.Error(refused), logging.MarkClients)
	}
}

func (t *Transport) checkSender(r *http.Request, sender func(*http.Request) (uint64, *refusal), removed *refusal) (uint64, *refusal) {
	etcd3 := t.cfg.Etcd3 != nil && fromEtcd3(r.Header)
	if !etcd3 && !compatible(r.Header) {
		return 0, errVersion
	}
	from, nameless := sender(r)
	var verdict admission.Verdict
	t.await(r, func() bool {
		verdict = t.judge(r, from)
		return nameless != nil || verdict != admission.Unknown && verdict != admission.Greet
	})
	switch {
	case verdict == admission.OtherCluster:
		return 0, errCluster
	case verdict == admission.OtherFounding:
		return 0, errFounding
	case nameless != nil:
		return 0, nameless
	case verdict == admission.Removed:
		return 0, removed
	case verdict != admission.Accept:
		return 0, errUnknown
	case t.isStranger(from):
		return 0, errStranger
	case etcd3:
		return from, t.checkEtcd3(r, from)
	}
	return from, nil
}

// awaitPause is the time between two looks of await.
const awaitPause = 50 * time.Millisecond

// await reports whether a condition holds. A request for a stream or a presence waits for it, up to
// Config.AwaitMembers.
func (t *Transport) await(r *http.Request, holds func() bool) bool {
	ctx, cancel := t.whileRunning(r.Context())
	defer cancel()
	for waited := time.Duration(0); !holds(); waited += awaitPause {
		if r.Method != http.MethodGet || waited >= t.cfg.AwaitMembers || !wait.Sleep(ctx, awaitPause) {
			return false
		}
	}
	return true
}

func senderOf(r *http.Request) (uint64, *refusal) { return parseID(r.Header.Get("X-Server-From")) }

// senderOfStream finds the id where rafthttp will look for it.
func senderOfStream(r *http.Request) (uint64, *refusal) {
	switch path.Dir(r.URL.Path) {
	case rafthttp.RaftStreamPrefix + "/message", rafthttp.RaftStreamPrefix + "/msgapp":
		return parseID(path.Base(r.URL.Path))
	}
	return 0, errPath
}

func parseID(text string) (uint64, *refusal) {
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return 0, errFrom
	}
	return id, nil
}

func hex(id uint64) string { return strconv.FormatUint(id, 16) }
