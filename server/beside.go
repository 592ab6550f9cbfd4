package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/config"
	"pando/httpapi"
	"pando/internal/cluster/bootstrap"
	"pando/internal/cluster/etcd3"
	"pando/raft/transport"
	"pando/snapshot"
	"pando/store"
	v3 "pando/v3"
)

// This file connects a member to package etcd3, for clusters in which etcd 3.4 or 3.5 takes part.

func (s *server) newBeside() *etcd3.Etcd3 {
	client := s.ports.PeerClient(time.Second)
	kept := client.Transport.(*http.Transport)
	kept.DisableKeepAlives, kept.MaxIdleConnsPerHost, kept.IdleConnTimeout = false, 8, 3*time.Second
	context.AfterFunc(s.life, kept.CloseIdleConnections)
	return etcd3.New(etcd3.Options{
		Store: s.store, Client: client, Joining: s.cfg.JoinExisting, LeaseCheckpoints: s.cfg.V3.LeaseCheckpoints,
		Replayed: s.knowsRestrictions, Logger: s.log,
	})
}

// beforeTakeOver asks the other members what they run, before etcd's directory is touched. A database
// that cannot be read is left to the takeover, which says why.
func (s *server) beforeTakeOver(database string) error {
	members, auth, err := v3.StoredMembers(database)
	if err != nil || s.cfg.ForceNewCluster {
		return nil
	}
	self := bootstrap.FindByURLs(s.life, members, s.cfg.AdvertisePeer)
	if self < 0 {
		self = slices.IndexFunc(members, func(m store.Member) bool { return m.Name == s.cfg.Name })
	}
	start := etcd3.Start{Others: members, NeedsRights: auth}
	if self >= 0 {
		start.NeedsRights = auth && members[self].Role != store.RoleStandby
		start.Others = slices.Delete(members, self, self+1)
	}
	return s.beside.Survey(s.life, start)
}

// besideEtcd3 is housekeeping's memory of the etcds.
type besideEtcd3 struct {
	keptAt uint64 // the index at which etcd was last made to keep this member's attributes
	warned bool   // of an etcd that checks rights differently
}

// markBeside writes the mark if an etcd 3 was heard, and has etcd keep this member's level. This
// member has published its attributes. What fails is repeated by the next call.
func (s *server) markBeside() {
	if s.beside.Heard() {
		if !s.View().MarkedBesideEtcd3() {
			if !s.write(store.MarkBesideEtcd3()) {
				return
			}
			s.log.Warn("etcd " + s.beside.Version() + " runs in this cluster: Pando keeps to what it can carry out " +
				"until `pando migrate finish`, and serves the v2 API only with --enable-v2")
		}
		s.beside.Marked()
	}
	v := s.View()
	keep, ok := v.KeepAttributes(s.MemberID())
	if !ok || !v.MarkedBesideEtcd3() || keep.PrevIndex == s.etcd3.keptAt {
		return
	}
	result, err := s.Do(s.life, keep)
	if err == nil && result.Err == nil {
		s.etcd3.keptAt = result.Event.Node.ModifiedIndex
	}
}

// doubtHeard forgets the etcds of a survey if Pando has run this member since, and the cluster admits
// none. A log that was continued in place looks like etcd's for a while.
func (s *server) doubtHeard() {
	if m, _ := s.View().Member(s.MemberID()); !s.first && m.Pando != store.LevelEtcd && !s.View().BesideEtcd3() {
		s.beside.Marked()
	}
}

// openBesideEtcd3 begins to serve keys once the mark is written and the keys were compared. A member
// under an old mark does not wait for a quorum to do so.
func (s *server) openBesideEtcd3() error {
	// A refused member stays unpublished, so its next start is refused too.
	if !s.isPublished() && s.recordInherited() && !s.isStandby(s.MemberID()) {
		if err := s.rightsDiffer(); err != nil {
			return fmt.Errorf("%w. Remove this member, or start etcd in its place; a learner may join to try Pando", err)
		}
	}
	if s.beside.Heard() {
		if s.publish(); s.published {
			s.markBeside()
		}
	}
	s.equal.FirstCheck()
	if err := s.compareWithEtcds(); err != nil {
		return err
	}
	if s.life.Err() == nil {
		s.openKeys()
	}
	if !s.published {
		s.publish()
	}
	return nil
}

// isPublished reports whether any program has ever published this member's name.
func (s *server) isPublished() bool {
	m, _ := s.View().Member(s.MemberID())
	return m.Name != ""
}

// rightsDiffer returns an error if v3 authentication is on beside an etcd that checks it differently.
func (s *server) rightsDiffer() error {
	if !s.guard.Now().V3 {
		return nil
	}
	return s.beside.RightsDiffer()
}

// reportRights warns once whenever rightsDiffer begins to fail.
func (s *server) reportRights() {
	err := s.rightsDiffer()
	if err != nil && s.beside.Live() && !s.etcd3.warned {
		s.log.Warn("the members may come to differ", zap.Error(err))
	}
	s.etcd3.warned = err != nil && s.beside.Live()
}

func (s *server) compareWithEtcds() error {
	return s.beside.Compare(s.life, s.machine.Database(), s.MemberID(), s.node.Voters())
}

// keepComparing compares the keys with the etcds' each minute, or as often as the members compare
// their data. A member that differs stops, which hands its leadership over.
func (s *server) keepComparing() {
	every := time.Minute
	if asked := s.cfg.Compare.Every; asked > 0 {
		every = min(every, asked)
	}
	next := time.NewTicker(every)
	defer next.Stop()
	for {
		select {
		case <-next.C:
		case <-s.life.Done():
			return
		}
		if !s.beside.Live() {
			continue
		}
		if err := s.compareWithEtcds(); err != nil {
			s.fail(err)
			return
		}
	}
}

// errNotUTF8 refuses a v2 write after which an etcd that restarts would differ from the other members.
var errNotUTF8 = &httpapi.Failure{
	Status: http.StatusBadRequest,
	Cause:  "while etcd is a member, keys and values have to be UTF-8: its snapshots change other bytes",
}

// snapshotToEtcd3 sends a snapshot in etcd's format. whole is Pando's.
func snapshotToEtcd3(ctx context.Context, t *transport.Transport, to uint64, m *raftpb.Message, whole func() (io.ReadCloser, int64, error)) error {
	var payload []byte
	database := func() (io.ReadCloser, int64, error) {
		file, _, err := whole()
		if err != nil {
			return nil, 0, err
		}
		tree, bare, size, err := snapshot.Unpack(file)
		if err != nil {
			return nil, 0, errors.Join(err, file.Close())
		}
		payload = tree
		return struct {
			io.Reader
			io.Closer
		}{bare, file}, size, nil
	}
	first, _, err := database()
	if err != nil {
		return err
	}
	m.Snapshot.Data = payload
	return errors.Join(t.SendSnapshot(ctx, to, m, database), first.Close())
}

// etcd3Routes is a member as etcd 3 asks it on the peer port (etcd3.Member).
type etcd3Routes struct {
	*server
	*v3.Database
}

// AnswerLease implements etcd3.Member.
func (r etcd3Routes) AnswerLease(ctx context.Context, path string, body []byte) (int, []byte) {
	if r.v3.server == nil {
		return http.StatusServiceUnavailable, nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.requestTimeout())
	defer cancel()
	return r.v3.server.AnswerEtcd3(ctx, path, body)
}

// PromoteHere implements etcd3.Member.
func (r etcd3Routes) PromoteHere(ctx context.Context, learner uint64) error {
	if r.Leader() != r.MemberID() {
		return errMisdirected
	}
	ctx, cancel := context.WithTimeout(ctx, r.requestTimeout())
	defer cancel()
	err := r.changeHere(ctx, memberChange{Method: methodPromote, ID: learner})
	if refused, ok := errors.AsType[*refusal](err); ok {
		switch refused.reason {
		case unknownMember, removedMember:
			return etcd3.ErrNoMember
		case notLearner:
			return etcd3.ErrNotLearner
		case learnerBehind:
			return etcd3.ErrLearnerBehind
		}
	}
	return err
}

func (s *server) roles() etcd3.Roles {
	return etcd3.Roles{Self: s.MemberID(), Leader: s.Leader(), Learners: s.node.Learners(), Pando: config.Version}
}

// migration implements httpapi.Migration.
type migration struct{ *server }

// Status says who runs what.
func (m migration) Status(ctx context.Context) any { return m.beside.Status(ctx, m.roles()) }

// Finish removes the mark, if there is one.
func (m migration) Finish(ctx context.Context) error {
	if err := m.ReadBarrier(ctx); err != nil || !m.beside.Live() {
		return err
	}
	if err := m.beside.MayFinish(ctx, m.roles(), m.requestTimeout()/2); err != nil {
		return &httpapi.MemberError{Status: http.StatusConflict, Message: err.Error()}
	}
	result, err := m.Do(ctx, store.UnmarkBesideEtcd3())
	if err == nil && result.Err == nil {
		m.log.Info("the move from etcd is finished: only Pando may be a member from now on")
	}
	return err
}
