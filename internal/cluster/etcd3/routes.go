package etcd3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
)

// The paths on which members of etcd 3 ask each other. They send none of the headers by which
// members are known, so the port's certificates are all that guards these.
const (
	hashPath      = "/members/hashkv"
	promotePath   = "/members/promote/"
	downgradePath = "/downgrade/enabled"
	leasesPath    = "/leases"
)

// The refusals of a promotion. etcd recognizes them by their texts.
var (
	ErrNoMember      = membership.ErrIDNotFound
	ErrNotLearner    = membership.ErrMemberNotLearner
	ErrLearnerBehind = etcderrors.ErrLearnerNotReady
)

// Member is the member that serves the routes.
type Member interface {
	Hasher
	// PromoteHere makes a learner a voter, if this member leads.
	PromoteHere(ctx context.Context, learner uint64) error
	// AnswerLease answers a request to /leases or a path below it.
	AnswerLease(ctx context.Context, path string, body []byte) (status int, answer []byte)
}

const (
	maxRequest  = 4 << 10 // bytes
	bodyTimeout = 5 * time.Second
	// keptRenewals bounds the connections that etcd keeps for renewals. It opens one for each that is
	// under way, and the peer port has few.
	keptRenewals = 16
)

// Routes serves what etcd 3 asks on the peer port, for as long as one may take part. Everything else
// goes to next, which also has the member list. pando is this program's version.
func (e *Etcd3) Routes(m Member, pando string, next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		version := e.Version() + ".0" // told anything else, a leader would change the cluster's version
		writeJSON(w, Program{Server: version, Cluster: version, Pando: pando, Marked: e.Live()})
	})
	mux.HandleFunc("GET "+downgradePath, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, false) })
	mux.HandleFunc("GET "+hashPath, withBody(func(w http.ResponseWriter, _ *http.Request, body []byte) {
		serveHash(w, m, body)
	}))
	mux.HandleFunc("POST "+promotePath+"{id}", func(w http.ResponseWriter, r *http.Request) {
		servePromotion(w, r, m, next)
	})
	leases := withBody(func(w http.ResponseWriter, r *http.Request, body []byte) {
		if e.renewals.Add(1) > keptRenewals {
			w.Header().Set("Connection", "close")
		}
		defer e.renewals.Add(-1)
		status, answer := m.AnswerLease(r.Context(), r.URL.Path, body)
		w.Header().Set("Content-Type", "application/protobuf")
		w.WriteHeader(status)
		_, _ = w.Write(answer) // the member asks again
	})
	mux.HandleFunc("POST "+leasesPath, leases)
	mux.HandleFunc("POST "+leasesPath+"/internal", leases)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, pattern := mux.Handler(r)
		switch {
		case pattern != "" && e.Version() != "":
			mux.ServeHTTP(w, r)
		case pattern != "" && !e.o.Replayed() && r.URL.Path != "/version":
			http.Error(w, "starting", http.StatusServiceUnavailable) // 404 would say that a lease is gone
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// withBody reads the short body of a request.
func withBody(serve func(http.ResponseWriter, *http.Request, []byte)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		conn := http.NewResponseController(w)
		_ = conn.SetReadDeadline(time.Now().Add(bodyTimeout)) // a closed connection fails below
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
		if err != nil {
			http.Error(w, "cannot read the request", http.StatusBadRequest)
			return
		}
		_ = conn.SetReadDeadline(time.Time{})
		serve(w, r, body)
	}
}

func writeJSON(w http.ResponseWriter, value any) {
	text, _ := json.Marshal(value) // strings, numbers and booleans
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(text) // the member asks again
}

// servePromotion answers with the member list of next.
func servePromotion(w http.ResponseWriter, r *http.Request, m Member, next http.Handler) {
	id, err := strconv.ParseUint(r.PathValue("id"), 10, 64)
	if err != nil {
		err = ErrNoMember
	} else {
		err = m.PromoteHere(r.Context(), id)
	}
	switch {
	case err == nil:
		list := r.Clone(r.Context())
		list.Method, list.URL.Path = http.MethodGet, "/members"
		next.ServeHTTP(w, list)
	case errors.Is(err, ErrNoMember):
		http.Error(w, err.Error(), http.StatusNotFound)
	case errors.Is(err, ErrNotLearner), errors.Is(err, ErrLearnerBehind):
		http.Error(w, err.Error(), http.StatusPreconditionFailed)
	default:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// AskToPromote has the leader promote a learner. token is the client's, which an etcd checks again.
func (e *Etcd3) AskToPromote(ctx context.Context, leader, learner uint64, token string) error {
	header := http.Header{}
	if token != "" {
		header.Set("Authorization", token)
	}
	path := promotePath + strconv.FormatUint(learner, 10)
	a, err := e.requestAny(ctx, http.MethodPost, e.byID(leader).PeerURLs, path, nil, header)
	if err != nil || a.status == http.StatusOK {
		return err
	}
	for _, known := range []error{ErrNoMember, ErrLearnerBehind, ErrNotLearner} {
		if strings.Contains(string(a.body), known.Error()) {
			return known
		}
	}
	return fmt.Errorf("the leader did not promote the learner: status %d: %.200s", a.status, strings.TrimSpace(string(a.body)))
}

// AskAboutLease sends a request to /leases, or a path below it, of the leader.
func (e *Etcd3) AskAboutLease(ctx context.Context, leader uint64, path string, body []byte) (status int, answer []byte, err error) {
	a, err := e.requestAny(ctx, http.MethodPost, e.byID(leader).PeerURLs, path, body, http.Header{"Content-Type": {"application/protobuf"}})
	return a.status, a.body, err
}
