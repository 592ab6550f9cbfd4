package machine

import (
	"errors"
	"maps"
	"sync"

	"pando/internal/host/datadir"
	"pando/store"
	"pando/store/compat"
)

// Restored implements raft.Config.Restored: it opens the database if one belongs to the snapshot.
// etcd 3 does not say so in its snapshots; there a database belongs to it if it reaches as far.
func (m *Machine) Restored(snapshot, last uint64) error {
	m.lastAtStart, m.fromStart = last, last == 0
	m.witness.restored(snapshot, last)
	m.memoryNeedsSnapshot() // notes the size of the snapshot's keys
	if !m.store.View().V3 {
		found, err := m.v3.Found(snapshot)
		if err != nil {
			return err
		}
		if found {
			m.adopt()
		}
	}
	if err := m.v3.Begin(snapshot, last, m.store.View().V3); err != nil {
		return err
	}
	return m.joinEtcd3(0, 0)
}

// LastAtStart is the index at which the log ended when Restored was called.
func (m *Machine) LastAtStart() uint64 { return m.lastAtStart }

// joinEtcd3 creates the database of a member that begins empty beside a live etcd 3. etcd's log has
// no opening entry, and it is applied by etcd's rules.
func (m *Machine) joinEtcd3(applied, term uint64) error {
	if !m.fromStart || m.options.BesideEtcd3 == nil || !m.options.BesideEtcd3() {
		return nil
	}
	m.fromStart = false
	m.adopt()
	return m.v3State.Open(applied, term)
}

// adopt makes a database part of the state although no entry has opened it.
func (m *Machine) adopt() {
	m.store.AdoptV3()
	m.adopted = true
}

// openV3 applies the entry after which the log holds v3 requests.
func (m *Machine) openV3(index, term uint64, c store.Command) (store.Result, error) {
	if why, _ := compat.Applied(m.store).WhyNoV3(); why != "" { // one joined after the entry was proposed
		return store.Result{Err: store.NewError(store.CodeRaftInternal, "etcdserver: not capable: "+why, 0)}, nil
	}
	result := m.store.Apply(index, term, c)
	if err := m.v3State.Open(index, term); err != nil {
		return result, err
	}
	m.saveMembers(index, term)
	return result, nil
}

var errNoDatabase = datadir.DamagedDatabase(errors.New("it needs the keys of the v3 API, and this member does not have them. " +
	"Replace the member with `pando rejoin`"))

// requireDatabase comes before an entry that needs the database. etcd's log has no opening entry, so
// a member that is sent all of it creates the database here.
func (m *Machine) requireDatabase(index, term uint64) error {
	switch {
	case m.v3State.IsOpen():
		return nil
	case !m.fromStart:
		return errNoDatabase
	}
	m.adopt()
	return m.v3State.Open(index-1, term)
}

// JoinBySnapshot implements raft.StateMachine. The log does not say whether etcd's database was adopted or
// given up.
func (m *Machine) JoinBySnapshot() bool { return m.store.View().V3 || m.joinBySnapshot.Load() }

// Skipped counts, by name, the v3 requests of etcd that were not applied because the operator has
// moved its database away. Any goroutine may call it.
func (m *Machine) Skipped() map[string]int {
	m.skipped.mu.Lock()
	defer m.skipped.mu.Unlock()
	return maps.Clone(m.skipped.counts)
}

type skipped struct {
	mu     sync.Mutex
	counts map[string]int
}

func (s *skipped) add(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[name]++
}
