package server

import (
	"context"
	"strconv"

	"go.uber.org/zap"

	"pando/raft"
	"pando/store"
)

// The v3 API opens only if every member's record says that it knows the API, and a member that has
// never started has no record. So it gets a placeholder, which its own record replaces later. That
// is an ordinary write: Pando 1.0 comes to the same verdict on the opening entry.
//
// Whatever starts in that place cannot diverge in silence. Pando 1.0 is what the placeholder says,
// so the cluster keeps to its rules. A Pando without the v3 API stops at the opening entry. An
// etcd is sent no entries (see peers.kind).
//
// In a self-managed cluster the placeholder has this release's level and holds nothing back. The
// peer port asks for a certificate that only --join gets, and Pando 1.0 has no such flag.

// reserveAbsent writes placeholders for the members that have no record and are not connected. A
// connected one may be an etcd, and is about to say so. What fails is left to the next call.
func (s *server) reserveAbsent(ctx context.Context) {
	level := store.LevelV3
	if s.cfg.SelfManaged() {
		level = store.LevelChecked
	}
	for _, m := range s.View().Members() {
		if m.Started() || m.Pando > 0 || m.ID == s.MemberID() || !s.transport.ActiveSince(m.ID).IsZero() {
			continue
		}
		dir := "/0/members/" + raft.FormatID(m.ID)
		result, err := s.Do(ctx, store.Command{
			Method: store.MethodPut, Path: dir + "/attributes", PrevExist: new(false),
			Val: `{"pando":` + strconv.Itoa(level) + `}`,
		})
		switch {
		case err != nil || result.Err != nil:
		case s.View().Removed(m.ID): // meanwhile, and etcd does not start on half a record
			s.write(store.Command{Method: store.MethodDelete, Path: dir, Dir: true, Recursive: true})
		default:
			s.log.Info("the v3 API opens without a member that has never been started: "+
				"only pando 1.0 or later can start as that member",
				zap.String("member", raft.FormatID(m.ID)))
		}
	}
}
