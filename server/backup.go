package server

import (
	"errors"

	"pando/httpapi"
	"pando/snapshot"
)

// outgoing is a state on its way to a client.
type outgoing struct {
	snapshot.Whole
	index    uint64
	outgrown func() bool // nil without a database
}

// Index implements httpapi.Backup.
func (b *outgoing) Index() uint64 { return b.index }

// Outgrown tells httpapi to give the backup up: see v3.Database.Outgrown.
func (b *outgoing) Outgrown() bool { return b.outgrown != nil && b.outgrown() }

// backup takes an image of the published state. It stops nobody, but for the moment in which the database of the v3 API is
// committed, and holds that state until it has been sent.
func (s *server) backup() (httpapi.Backup, error) {
	b := &outgoing{}
	v := s.View()
	if v.V3 {
		s.node.WhileStill(func() { v, b.Database = s.machine.Both() })
		b.outgrown = s.machine.Database().Outgrown()
	}
	b.index = v.Index
	m := snapshot.Meta{Index: v.RaftIndex, Term: v.RaftTerm}
	for _, member := range v.Members() {
		m.Voters = append(m.Voters, member.ID)
	}
	var err error
	if b.Stream, err = snapshot.NewStream(m, s.store.ImageOf(v)); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}
