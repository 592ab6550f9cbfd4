package transport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// maxEnvelope bounds the message in front of a streamed snapshot, which has no data in it: an id is 11 bytes at most.
const maxEnvelope = 1 << 20

// lengthBytes is the size of the length in front of that message.
const lengthBytes = 8

// receiveSnapshot serves POST /raft/snapshot: eight bytes of length, big-endian, a MsgSnap without data of that length, and
// then the bytes of the .snap file up to the end of the body. From etcd 3 the message has the v2 tree as
// its data, and the bare database follows.
func (t *Transport) receiveSnapshot(w http.ResponseWriter, r *http.Request, from uint64) *refusal {
	body, done := t.newBody(w, r)
	defer done()
	in := bufio.NewReader(body)
	if !t.snapshot.acquire(peekTerm(in, lengthBytes), body, t.cfg.Election) {
		return errBusy
	}
	defer t.snapshot.release()
	limit, etcd3 := uint64(maxEnvelope), t.cfg.Etcd3 != nil && fromEtcd3(r.Header)
	if etcd3 {
		limit = maxMemorySnapshot
	}
	m, err := readEnvelope(in, limit)
	if err != nil {
		return badRequest("cannot read the snapshot message: %v", err)
	}
	if refused := t.accept(m, from); refused != nil {
		return refused
	}
	if m.GetType() != raftpb.MsgSnap || len(m.GetSnapshot().GetData()) > 0 != etcd3 {
		return badRequest("not a snapshot message without data")
	}
	if err := t.cfg.ReceiveSnapshot(body.ctx, m, in); err != nil {
		t.log.Warn("cannot take the snapshot of a peer", zap.String("from", t.cfg.Name(from)), zap.Error(err))
		return &refusal{status: http.StatusInternalServerError, body: "cannot take the snapshot: " + err.Error()}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func readEnvelope(r io.Reader, limit uint64) (*raftpb.Message, error) {
	var head [lengthBytes]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint64(head[:])
	if n > limit {
		return nil, fmt.Errorf("its length is %d", n)
	}
	var data bytes.Buffer // grows with what comes, not with what was announced
	if _, err := io.CopyN(&data, r, int64(n)); err != nil {
		return nil, err
	}
	return decode(data.Bytes())
}

func envelope(m *raftpb.Message) ([]byte, error) {
	data, err := proto.Marshal(m)
	if err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint64(nil, uint64(len(data))), data...), nil
}
