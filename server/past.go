package server

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"pando/internal/history/past"
	"pando/internal/host"
	"pando/internal/host/room"
	"pando/store"
	v3 "pando/v3"
)

// pastPath is where members ask each other which state they had at a time. It is Pando's own and
// only on the peer port.
const pastPath = "/pando/past"

// pastMember is a server as its past sees it (past.Member).
type pastMember struct{ *server }

func (s *server) newPast() *past.Past {
	return past.New(pastMember{s}, past.Options{
		FS: host.FS(), SnapDir: s.cfg.SnapDir, WALDir: s.cfg.WALDir, Keep: s.cfg.Undo.Time, Bytes: s.cfg.Undo.Bytes,
		Now: host.Now, Logger: s.log,
		Free: func() int64 {
			if s.node.Status().DiskFull { // a quota does not show in the free bytes
				return 0
			}
			return room.Free(s.cfg.DataDir, s.cfg.WALDir)
		},
	})
}

// afterBatch is called by whoever applies, when a batch has become visible.
func (s *server) afterBatch() {
	s.peers.updateConnections()
	s.past.Published()
}

func (m pastMember) Database() *v3.Database { return m.machine.Database() }

func (m pastMember) LeadsIn() uint64 {
	if st := m.node.Status(); st.Leader == st.MemberID && !st.OutOfTouch {
		return st.Term
	}
	return 0
}

func (m pastMember) AskOthers(ctx context.Context, at time.Time) (answers []past.Moment) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	question, _ := at.MarshalBinary() // others refuse what is left of a time that cannot be encoded
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, other := range m.View().Members() {
		if other.ID == m.MemberID() || other.Pando == store.LevelEtcd {
			continue
		}
		asking.Go(func() {
			var then past.Moment
			status, answer, err := m.transport.AskOften(ctx, other.ID, pastPath, question)
			if err != nil || status != http.StatusOK || json.Unmarshal(answer, &then) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if answers = append(answers, then); then.Exact {
				cancel()
			}
		})
	}
	asking.Wait()
	return answers
}

// answerPast answers AskOthers.
func (s *server) answerPast(_ context.Context, question []byte) (status int, answer []byte) {
	var at time.Time
	if at.UnmarshalBinary(question) != nil {
		return http.StatusBadRequest, nil
	}
	then, ok := s.past.Local(at)
	if !ok {
		return http.StatusNotFound, nil
	}
	answer, _ = json.Marshal(then) // numbers and a time of this era
	return http.StatusOK, answer
}
