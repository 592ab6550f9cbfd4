package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/etcdversion"
	"pando/internal/host"
	"pando/raft"
	"pando/store"
)

// clusterVersion is what /0/version says: the protocol of etcd 2.3, which the
// data directory and the API speak.
const clusterVersion = etcdversion.Cluster

// housekeeping is the server's own goroutine: what it writes itself, then the
// clock that expires keys.
func (s *server) housekeeping() {
	defer s.wg.Done()
	if !s.await(s.node.Ready()) || s.cfg.SelfManaged() && !s.await(s.rollCall.Checked()) {
		return
	}
	if err := s.admit(); err != nil {
		s.fail(err)
		return
	}
	s.releaseGarbage()
	// A lone member opens after its own writes, so that the first key of a fresh
	// one has index 4 as in the reference. A member of a cluster cannot know how
	// long they take.
	// Beside a live etcd 3 the mark comes first.
	if s.beside.Live() && !s.alone() {
		if err := s.openBesideEtcd3(); err != nil {
			s.fail(err)
			return
		}
	} else if !s.alone() {
		if s.equal.FirstCheck(); s.life.Err() != nil {
			return
		}
		s.openKeys()
		s.publish()
	} else {
		s.publish()
		s.settleVersion()
		s.openKeys()
	}
	s.secure()
	s.reportSettled()
	s.expire()
}

// openKeys ends the start: from now on keys are served, and the garbage collector runs.
func (s *server) openKeys() {
	s.resumeCollector()
	close(s.open)
}

// reportSettled tells the process, once, when this member is known to its cluster and the cluster's version is set.
func (s *server) reportSettled() {
	if s.settled != nil && s.published && !s.versionDue() && s.secured() && !(s.alone() && s.rollCall.Moving()) {
		s.settled()
		s.settled = nil
	}
}

// admit looks at the replayed state before anybody else does.
func (s *server) admit() error {
	s.reportV3Keys()
	if s.View().Removed(s.MemberID()) {
		return raft.ErrRemoved
	}
	s.reportStranger()
	s.doubtHeard()
	s.inherit()
	s.auth.WarnOfGuest()
	skipped := s.machine.Skipped()
	if len(skipped) > 0 {
		s.reportSkipped(skipped)
	}
	if v := s.View().ClusterVersion(); len(skipped) > 0 || s.alone() && v != "" && v != s.clusterVersion() {
		// etcd 2.3 reads neither what was skipped nor that version. The snapshot that
		// the next entry brings about must have none of it.
		s.settleVersion()
		s.node.RequestSnapshot()
	}
	return nil
}

// reportV3Keys says so when etcd 3 kept keys of its own API beside the v2 data.
func (s *server) reportV3Keys() {
	for _, db := range s.etcd3Databases() {
		info, err := os.Stat(db)
		if err != nil {
			continue
		}
		s.log.Warn("etcd 3's own key space is in this file, which is left alone: keys written through that API are not served",
			zap.String("file", db), zap.Int64("bytes", info.Size()))
	}
}

// reportStranger says so when the members in the directory are others: it is a
// copy, and nobody will ever lead here. A member that has just joined may not have
// reached the entry that adds it.
func (s *server) reportStranger() {
	if s.first || slices.ContainsFunc(s.View().Members(), func(m store.Member) bool { return m.ID == s.MemberID() }) {
		return
	}
	s.log.Error("this member is not among the members of its own data directory, so it can never write: " +
		"it was made by etcdctl backup, and has to be started once with --force-new-cluster")
}

func (s *server) reportSkipped(kinds map[string]int) {
	var list []string
	total := 0
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		list = append(list, fmt.Sprintf("%s: %d", kind, kinds[kind]))
		total += kinds[kind]
	}
	s.log.Warn("the log holds requests of etcd 3's own API, which are kept but not served: keys written through that API are not visible here",
		zap.Int("entries", total), zap.String("by kind", strings.Join(list, ", ")))
}

// alone reports whether this member is the only one.
func (s *server) alone() bool {
	m := s.View().Members()
	return len(m) == 1 && m[0].ID == s.MemberID()
}

// publish writes this member's name and client URLs into the tree, which every
// start does. It repeats what fails until it succeeds or the server stops; on a
// full disk it gives up, and expire tries again when there is room.
func (s *server) publish() {
	if !s.recordInherited() || !s.storeVoting() {
		return
	}
	id, urls := raft.FormatID(s.MemberID()), s.clientURLs()
	attributes, err := json.Marshal(struct {
		Name       string     `json:"name,omitempty"`
		ClientURLs []string   `json:"clientURLs,omitempty"`
		Pando      int        `json:"pando"`                // the level
		AlignIndex bool       `json:"alignIndex,omitempty"` // see store.Store.AlignIndex
		Role       store.Role `json:"role,omitempty"`
	}{s.cfg.Name, urls, store.LevelChecked, store.WithoutV2(s.machine.Database().EtcdVersion()), s.role()})
	if err != nil {
		s.fail(err)
		return
	}
	if !s.write(store.Command{Method: "PUT", Path: "/0/members/" + id + "/attributes", Val: string(attributes)}) {
		return
	}
	s.log.Info("published {Name:" + s.cfg.Name + " ClientURLs:[" + strings.Join(urls, " ") + "]} to cluster " +
		raft.FormatID(s.ClusterID()))
	s.guard.SetCaughtUp()
	s.published = true
}

// settleVersion lets the leader write the cluster's version where it is missing,
// or where a lone member took over a directory of another. It also corrects a first version
// that was proposed before the v3 API was opened and applied after: etcd 3.5 serves no v3 with it.
// The correction opens the API, because this may be the only member with a database.
func (s *server) settleVersion() {
	v := s.View()
	outdated := v.V3 && !keepsVersion(v.ClusterVersion())
	if s.Leader() != s.MemberID() || !s.versionDue() && !outdated {
		return
	}
	opens := v.V3 && !s.openEverywhere()
	if why, _ := s.whyClosed(); opens && why != "" {
		return
	}
	if s.write(store.Command{Method: "PUT", Path: "/0/version", Val: s.clusterVersion(), OpensV3: opens}) {
		s.log.Info("set the cluster version to " + s.clusterVersion())
	}
}

func (s *server) versionDue() bool {
	v := s.View().ClusterVersion()
	return v == "" || v != s.clusterVersion() && s.alone()
}

// clusterVersion is what the cluster's version has to be.
func (s *server) clusterVersion() string {
	v := s.View()
	switch {
	case !v.V3:
		return clusterVersion
	case keepsVersion(v.ClusterVersion()):
		return v.ClusterVersion()
	}
	return v3ClusterVersion
}

// write proposes one of the server's own commands until it succeeds. False: the
// server stops, or the disk is full and somebody has to see to that first.
func (s *server) write(c store.Command) bool {
	for {
		r, err := s.Do(s.life, c)
		switch {
		case err == nil && r.Err != nil:
			s.log.Error("the server's own write was refused", zap.String("path", c.Path), zap.Error(r.Err))
			return false
		case err == nil:
			return true
		case s.life.Err() != nil || s.stopped() || s.node.Status().DiskFull:
			return false
		}
		s.log.Warn("retrying the server's own write", zap.String("path", c.Path), zap.Error(err))
		select { // what is refused is refused at once
		case <-time.After(expiryInterval):
		case <-s.node.Done():
			return false
		case <-s.life.Done():
			return false
		}
	}
}

func (s *server) stopped() bool {
	select {
	case <-s.node.Done():
		return true
	default:
		return false
	}
}

const (
	// expiryInterval is the shortest time between two looks for keys whose time has
	// come, and so how late one goes at most. The reference looks each 500 ms; locks
	// and leases profit from less.
	expiryInterval = 100 * time.Millisecond
	// idleInterval is the longest. No TTL is shorter than a second, so a look in between
	// finds every key before its time, whatever is written meanwhile; and the machine's
	// clock may be set.
	idleInterval = 500 * time.Millisecond
	// followerInterval is for who does not lead, and so lets nothing expire.
	followerInterval = 2 * time.Second
)

// etcdPulse is how often a leader lets etcd members apply something, as etcd's leader does.
const etcdPulse = 500 * time.Millisecond

// outdated reports whether this member has to publish again. Either its address has changed, or the
// entry of an etcd that was in its place before has been applied late.
func (s *server) outdated() bool {
	m, known := s.View().Member(s.MemberID())
	return known && (m.Pando == 0 || s.cfg.SelfManaged() && !slices.Equal(m.ClientURLs, s.clientURLs()))
}

// expire runs until the server stops. Keys expire through the log only: the
// leader proposes its clock, and every member removes the same keys at the same
// index (docs/spec/data-directory.md, section 3).
func (s *server) expire() {
	next := time.NewTimer(expiryInterval)
	defer next.Stop()
	for {
		select {
		case <-next.C:
			now := time.Now()
			if (!s.published || s.outdated()) && s.Healthy() {
				s.publish()
			}
			if s.published && s.Healthy() {
				s.markBeside()
				s.reportRights()
			}
			s.settleVersion()
			s.secure()
			s.reportSettled()
			s.sync(now)
			s.reportMixed(now)
			next.Reset(s.rest())
		case <-s.elected:
			next.Reset(expiryInterval) // perhaps it is this member
		case <-s.node.Done():
			err := s.node.Err()
			if err == nil && s.life.Err() != nil { // both ended before this loop came to wait
				return
			}
			if err == nil {
				err = errors.New("the replication engine stopped")
			}
			s.fail(err)
			return
		case <-s.life.Done():
			return
		}
	}
}

// rest is how long housekeeping may sleep after a look at the clock: until the first
// key is due if this member leads, within the limits above, but not beside members that are etcd.
func (s *server) rest() time.Duration {
	if s.settled != nil || s.versionDue() || s.node.Level() == 0 {
		return expiryInterval
	}
	if st := s.node.Status(); st.Leader != st.MemberID {
		return followerInterval
	}
	due, ok := s.store.NextExpiration()
	if !ok {
		return idleInterval
	}
	return min(max(time.Unix(0, due).Sub(host.Now()), expiryInterval), idleInterval)
}

// sync proposes the clock if this member leads and a key is due. For a while after
// an election or a start nothing expires: owners that are alive could not refresh
// their keys meanwhile. Etcd members are told even if
// nothing is due: they call themselves healthy only while something is applied.
func (s *server) sync(now time.Time) {
	st := s.node.Status()
	if st.Leader != st.MemberID || st.OutOfTouch {
		return
	}
	clock := host.Now().UnixNano()
	due, ok := s.store.NextExpiration()
	if !ok || due > clock || now.Sub(st.LeaderSince) < s.cfg.TTLGrace {
		if s.node.Level() > 0 || now.Sub(s.synced) < etcdPulse {
			return
		}
		clock = 0 // at which nothing is due
	}
	s.synced = now
	ctx, cancel := context.WithTimeout(s.life, s.requestTimeout())
	defer cancel()
	if _, err := s.Do(ctx, store.Command{Method: "SYNC", Time: clock}); err != nil && s.life.Err() == nil {
		s.log.Warn("cannot expire keys, will retry", zap.Error(err))
	}
}
