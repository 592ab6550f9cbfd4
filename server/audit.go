package server

import (
	"context"
	"errors"
	"net/http"

	"pando/internal/history/audit"
	"pando/internal/history/traffic"
	"pando/internal/host"
	"pando/internal/host/datadir"
)

// auditing is what knows who changes keys and who causes load.
type auditing struct {
	clients *traffic.Table
	log     *audit.Log // nil if nothing is recorded
	cluster *audit.Cluster
}

// openAudit comes before the state machine is made. The files are in a directory of their own below
// member, where neither etcd nor Pando 1.0 looks.
func (s *server) openAudit() (err error) {
	a := &s.audit
	a.clients = traffic.NewTable()
	a.log, err = audit.New(audit.Options{
		FS: host.FS(), Dir: datadir.InMember(s.cfg.DataDir, datadir.Audit), Size: s.cfg.Audit.Size,
		Stream: s.cfg.Audit.Log, Member: s.cfg.Name, Now: host.Now, Logger: s.log,
	})
	a.cluster = audit.NewCluster(audited{s}, a.log, a.clients)
	return err
}

// startAudit comes when the member knows who it is, before any port is served.
func (s *server) startAudit() {
	s.audit.log.Start(s.MemberID())
	s.metrics.ShowAudit(s.audit.log.Dropped)
	s.wg.Go(func() { s.audit.clients.Run(s.life) })
}

// expect says for whom the entry with an ID is proposed. caller is that of a store.Command.
func (s *server) expect(ctx context.Context, id uint64, caller any) {
	if s.audit.log == nil {
		return
	}
	client, _ := caller.(*traffic.Client)
	if client == nil {
		client = traffic.ClientOf(ctx)
	}
	s.audit.log.Expect(id, client)
}

// memberActions are what the records of membership changes call their methods.
var memberActions = map[string]string{
	http.MethodPost: audit.MemberAdd, http.MethodPut: audit.MemberUpdate,
	http.MethodDelete: audit.MemberRemove, methodPromote: audit.MemberPromote,
}

// changeMembership carries out a change, and lets its record name the client.
func (s *server) changeMembership(ctx context.Context, c memberChange) error {
	refused := s.audit.log.ExpectMember(memberActions[c.Method], c.ID, traffic.ClientOf(ctx))
	err := s.changeAtLeader(ctx, c)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
		refused()
	}
	return err
}

// audited is a server as package audit sees it (audit.Member).
type audited struct{ *server }

// Names implements audit.Member, as the other methods do.
func (a audited) Names() (names map[uint64]string, removed []uint64) {
	v, names := a.View(), map[uint64]string{}
	for _, m := range v.Members() {
		names[m.ID] = m.Name
	}
	return names, v.RemovedMembers()
}

func (a audited) Published() uint64  { return a.View().RaftIndex }
func (a audited) HasPasswords() bool { return a.guard.Now().Any() }

// Ask keeps its connections, because a long history has thousands of pages. One may have died.
func (a audited) Ask(ctx context.Context, member uint64, question []byte) (int, []byte, error) {
	if status, answer, err := a.transport.AskOften(ctx, member, audit.Path, question); err == nil || ctx.Err() != nil {
		return status, answer, err
	}
	return a.transport.Ask(ctx, member, audit.Path, question)
}
