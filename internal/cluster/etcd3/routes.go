package etcd3

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"

	"pando/config"
	"pando/internal/member/outcome"
	"pando/internal/network/admission"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/store/compat"
)

// The paths on which members of etcd 3 ask each other. They send none of the headers by which
// members are known, so the port's certificates are all that guards these.
const (
	hashPath      = "/members/hashkv"
	promotePath   = "/members/promote/"
	downgradePath = "/downgrade/enabled"
	leasesPath    = "/leases"
)

// promotionRefusals are how members of etcd 3 refuse a promotion. They know each by its text.
var promotionRefusals = map[outcome.Kind]peer.Refusal{
	outcome.UnknownMember: {Status: http.StatusNotFound, Message: membership.ErrIDNotFound.Error()},
	outcome.NotLearner:    {Status: http.StatusPreconditionFailed, Message: membership.ErrMemberNotLearner.Error()},
	outcome.LearnerBehind: {Status: http.StatusPreconditionFailed, Message: etcderrors.ErrLearnerNotReady.Error()},
}

// Promoter makes a learner a voter, if this member leads.
type Promoter interface {
	PromoteHere(ctx context.Context, learner uint64) error
}

// Leases answers a request to /leases or a path below it.
type Leases interface {
	AnswerEtcd3(ctx context.Context, path string, body []byte) (status int, answer []byte)
}

const (
	maxRequest  = 4 << 10 // bytes
	bodyTimeout = 5 * time.Second
	// keptRenewals bounds the connections that etcd keeps for renewals. It opens one for each that is
	// under way, and the peer port has few.
	keptRenewals = 16
)

// Routes serves what etcd 3 asks on the peer port, for as long as one may take part. Everything else
// goes to next, which also has the member list. api is nil without the v3 API.
func (e *Etcd3) Routes(m Member, promoter Promoter, api Leases, next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		version := e.Version() + ".0" // told anything else, a leader would change the cluster's version
		writeJSON(w, Program{Server: version, Cluster: version, Pando: config.Version, Migrating: e.o.Cluster.Migrating()})
	})
	mux.HandleFunc("GET "+downgradePath, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, false) })
	mux.HandleFunc("GET "+hashPath, withBody(func(w http.ResponseWriter, _ *http.Request, body []byte) {
		serveHash(w, m.Database(), body)
	}))
	mux.HandleFunc("POST "+promotePath+"{id}", func(w http.ResponseWriter, r *http.Request) {
		servePromotion(w, r, promoter, next)
	})
	leases := withBody(func(w http.ResponseWriter, r *http.Request, body []byte) {
		if e.renewals.Add(1) > keptRenewals {
			w.Header().Set("Connection", "close")
		}
		defer e.renewals.Add(-1)
		if api == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), m.RequestTimeout())
		defer cancel()
		status, answer := api.AnswerEtcd3(ctx, r.URL.Path, body)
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
		case pattern != "" && !wait.Closed(e.o.Ready) && r.URL.Path != "/version":
			http.Error(w, "starting", http.StatusServiceUnavailable) // 404 would say that a lease is gone
		case r.Method == http.MethodGet && r.URL.Path == "/version" && m.View().V3:
			// Versions of Pando without the v3 API take this for etcd 3, do not join, and log it.
			server := compat.V3Version + " (" + InFactPando + config.Version + ": start that version here, or a later one)"
			peer.Respond(w, map[string]string{"etcdserver": server, "etcdcluster": m.View().ClusterVersion()})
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
func servePromotion(w http.ResponseWriter, r *http.Request, p Promoter, next http.Handler) {
	kind := outcome.UnknownMember
	id, err := strconv.ParseUint(r.PathValue("id"), 10, 64)
	if err == nil {
		if err = p.PromoteHere(r.Context(), id); outcome.KindOf(err) != outcome.RemovedMember {
			kind = outcome.KindOf(err)
		}
	}
	switch refusal, known := promotionRefusals[kind]; {
	case err == nil:
		list := r.Clone(r.Context())
		list.Method, list.URL.Path = http.MethodGet, "/members"
		next.ServeHTTP(w, list)
	case known:
		http.Error(w, refusal.Message, refusal.Status)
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
	a, err := e.o.Client.Send(ctx, peer.Request{Method: http.MethodPost, Path: path, Header: header}, e.byID(leader).PeerURLs...)
	if err != nil {
		return err
	}
	if a.StatusCode == http.StatusOK {
		return admission.CheckResponder(e.o.Member.ClusterID(), a.Response)
	}
	for kind, refusal := range promotionRefusals {
		if strings.Contains(string(a.Text), refusal.Message) {
			return outcome.New(kind, refusal.Message)
		}
	}
	return fmt.Errorf("the leader did not promote the learner: status %d: %.200s", a.StatusCode, strings.TrimSpace(string(a.Text)))
}

// AskAboutLease sends a request to /leases, or a path below it, of the leader.
func (e *Etcd3) AskAboutLease(ctx context.Context, leader uint64, path string, body []byte) (status int, answer []byte, err error) {
	header := http.Header{"Content-Type": {"application/protobuf"}}
	request := peer.Request{Method: http.MethodPost, Path: path, Header: header, Body: body, MaxAnswer: maxLeaseAnswer}
	a, err := e.o.Client.Send(ctx, request, e.byID(leader).PeerURLs...)
	if err != nil {
		return 0, nil, err
	}
	return a.StatusCode, a.Text, nil
}
