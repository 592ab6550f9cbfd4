package server

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"go.uber.org/zap"
	"google.golang.org/grpc/status"

	"pando/httpapi"
	"pando/share"
	"pando/store"
)

// etcdPublishes is the entry by which etcd 3.5 says who it is, before it serves anybody.
const etcdPublishes = "cluster_member_attr_set"

// memberRecords is where members say who they are.
const memberRecords = "/0/members/"

// applyShared applies a v2 command while directories are shared, or one that is about sharing.
func (m *machine) applyShared(index, term uint64, c store.Command) (uint64, any, error) {
	if c.Method == store.MethodPando {
		if !share.BeginsSharing(&c) {
			return c.ID, m.share.End(c), nil
		}
		result, err := m.v3.Share(index, term, c)
		return c.ID, result, stopped(err)
	}
	result, writes := m.share.Apply(index, term, c)
	if err := m.v3.Mirror(index, term, writes, func() { m.store.Publish(index, term) }); err != nil {
		return 0, nil, stopped(err)
	}
	if strings.HasPrefix(c.Path, memberRecords) {
		m.store.Publish(index, term)
		if slices.ContainsFunc(m.store.View().Members(), isEtcd) {
			m.endShares()
		}
	}
	return c.ID, result, nil
}

// isEtcd reports whether a member has said that it is no Pando which knows the v3 API.
func isEtcd(m store.Member) bool { return m.Name != "" && m.Pando < store.LevelV3 }

// endShares is called by the first entry that an etcd has written. From there on the log says of each side only what was done there.
func (m *machine) endShares() {
	v := m.store.View()
	if len(v.Shares) == 0 {
		return
	}
	m.log.Warn("etcd has written to this directory: nothing is shared by the two APIs any more, and their keys may differ", zap.Strings("shared before", v.Shares))
	m.store.SetShares(nil)
	m.store.Publish(v.RaftIndex, v.RaftTerm)
}

// prepareSharing opens the v3 API, which has to be there first.
func (s *server) prepareSharing(ctx context.Context) error {
	if !s.cfg.EnableV3 {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "the v3 API is switched off here, by --enable-v3=false"}
	}
	if err := s.OpenV3(ctx); err != nil {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: status.Convert(err).Message()}
	}
	return nil
}
