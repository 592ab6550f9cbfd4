package v3

import (
	"context"
	"errors"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
	"pando/store/compat"
)

// Etcd3 says what runs beside this member. Any goroutine may call its methods.
type Etcd3 interface {
	// Version is "3.2" to "3.5" if such an etcd may apply what is proposed now, and otherwise "".
	Version() string
	// Migrating tells a live move from a stopped move whose last member has not started.
	Migrating() bool
	// RightsDiffer returns an error if a member checks the rights of users differently.
	RightsDiffer() error
	// AskAboutLease posts to a path of the leader's peer port.
	AskAboutLease(ctx context.Context, leader uint64, path string, body []byte) (status int, answer []byte, err error)
}

// etcd3 is Etcd3.Version.
func (c *core) etcd3() string {
	if c.options.Etcd3 == nil {
		return ""
	}
	return c.options.Etcd3.Version()
}

// loggedPassword returns what the log has beside the hash of a new password. etcd 3.4 reads no hash,
// so the log has the password itself if such an etcd may apply the entry.
func (a *authServer) loggedPassword(password, random string) (string, error) {
	switch {
	case a.etcd3() != "3.4":
		return random, nil
	case password == "":
		return "", v3db.NotBesideEtcd("etcd 3.4 takes neither a hashed password nor an empty one")
	}
	return password[:min(len(password), v3db.MaxPassword)], nil
}

// alikeInEtcd3 refuses a request that an etcd beside this member would carry out differently.
func (p *proposer) alikeInEtcd3(ctx context.Context, r *pb.InternalRaftRequest) error {
	if p.etcd3() == "" {
		return nil
	}
	if p.options.Etcd3.Migrating() && compat.IsOldEtcd(p.etcd3()) && !cleansUp(r) {
		return v3db.NotBesideEtcd("during a live move from etcd 3.2 or 3.3, the v3 API is read-only, " +
			"and has no logins, until `pando migrate finish`")
	}
	if r.AuthEnable != nil {
		if err := p.options.Etcd3.RightsDiffer(); err != nil {
			return v3db.NotBesideEtcd(err.Error())
		}
	}
	return p.preflight.AlikeInEtcd3(ctx, r)
}

// cleansUp reports whether a request revokes a lease, compacts, or ends an alarm. etcd 3.2 and 3.3
// apply these requests as Pando does, and a leader has to revoke the leases that an etcd has granted.
func cleansUp(r *pb.InternalRaftRequest) bool {
	return r.LeaseRevoke != nil || r.Compaction != nil || r.GetAlarm().GetAction() == pb.AlarmRequest_DEACTIVATE
}

// The paths on which members of etcd 3 ask their leader about one lease, in protobuf.
const (
	etcdRenewPath     = "/leases"
	etcdRemainingPath = "/leases/internal"
)

// askEtcd3 is askPrimary for a leader that has turned out to be an etcd. Like Pando 1.0 it knows no
// batches.
func (rn *renewer) askEtcd3(ctx context.Context, leader uint64, q leaseQuestion, answer any) error {
	one, single := answer.(*leaseAnswer)
	if !single {
		return lease.ErrLeaseNotFound
	}
	renewed, remaining := &pb.LeaseKeepAliveResponse{}, &leasepb.LeaseInternalResponse{}
	path, reply := etcdRenewPath, proto.Message(renewed)
	var request proto.Message = &pb.LeaseKeepAliveRequest{ID: q.ID}
	if !q.Renew {
		path, reply = etcdRemainingPath, remaining
		request = &leasepb.LeaseInternalRequest{LeaseTimeToLiveRequest: &pb.LeaseTimeToLiveRequest{ID: q.ID}}
	}
	body, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	status, text, err := rn.options.Etcd3.AskAboutLease(ctx, leader, path, body)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && status == http.StatusNotFound && strings.Contains(string(text), lease.ErrLeaseNotFound.Error()):
		return lease.ErrLeaseNotFound
	case err != nil, status != http.StatusOK, proto.Unmarshal(text, reply) != nil:
		return lease.ErrNotPrimary
	}
	one.Seconds = renewed.GetTTL() + max(remaining.GetLeaseTimeToLiveResponse().GetTTL(), 0) // one of them is 0
	return nil
}

// AnswerEtcd3 answers what an etcd 3 has posted to /leases or /leases/internal.
func (s *Server) AnswerEtcd3(ctx context.Context, path string, body []byte) (status int, answer []byte) {
	var reply proto.Message
	var err error
	if path == etcdRenewPath {
		reply, err = s.primary.renewForEtcd3(ctx, body)
	} else {
		reply, err = s.primary.remainingForEtcd3(ctx, body)
	}
	if err == nil {
		answer, err = proto.Marshal(reply)
	}
	switch {
	case errors.Is(err, lease.ErrLeaseNotFound):
		return http.StatusNotFound, []byte(err.Error())
	case err != nil:
		return http.StatusInternalServerError, []byte(err.Error()) // it asks again
	}
	return http.StatusOK, answer
}

func (p *primary) renewForEtcd3(ctx context.Context, body []byte) (proto.Message, error) {
	var r pb.LeaseKeepAliveRequest
	if err := proto.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	left, err := p.answerHere(ctx, leaseQuestion{ID: r.ID, Renew: true})
	if err != nil {
		return nil, err
	}
	return &pb.LeaseKeepAliveResponse{ID: r.ID, TTL: left.(leaseAnswer).Seconds}, nil
}

func (p *primary) remainingForEtcd3(ctx context.Context, body []byte) (proto.Message, error) {
	var r leasepb.LeaseInternalRequest
	if err := proto.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	asked := r.GetLeaseTimeToLiveRequest()
	left, err := p.answerHere(ctx, leaseQuestion{ID: asked.GetID()})
	if err != nil {
		return nil, err
	}
	found := p.db.Lessor().Find(asked.GetID())
	if found == nil {
		return nil, lease.ErrLeaseNotFound
	}
	reply := &pb.LeaseTimeToLiveResponse{Header: &pb.ResponseHeader{}, ID: asked.GetID(), TTL: left.(leaseAnswer).Seconds, GrantedTTL: found.TTL()}
	if asked.GetKeys() {
		for _, key := range found.Keys() {
			reply.Keys = append(reply.Keys, []byte(key))
		}
	}
	return &leasepb.LeaseInternalResponse{LeaseTimeToLiveResponse: reply}, nil
}
