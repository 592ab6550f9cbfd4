package transport

import (
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.uber.org/zap/zapcore"
)

// rafthttp says only in these log lines that a stream is up, and why a connection has failed.
const (
	streamOpened    = "established TCP streaming connection with remote peer"
	firstFailure    = "peer became inactive (message send to peer failed)"
	repeatedFailure = "peer deactivated again"
)

// streamNotFound is in the error of rafthttp if a peer refuses a stream with 404.
const streamNotFound = "failed to find local node"

func isAboutConnection(e zapcore.Entry) bool {
	return e.Message == streamOpened || e.Message == firstFailure || e.Message == repeatedFailure
}

// noteConnection records from a log line of rafthttp whether a peer's streams are up, and why a
// connection has failed. A failed stream has an error like "failed to dial ID on STREAM (CAUSE)".
// A failed request has "failed to write ID on pipeline (CAUSE)", and says nothing about the streams.
func (t *Transport) noteConnection(e zapcore.Entry, fields []zapcore.Field) {
	line := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(line)
	}
	if e.Message == streamOpened {
		t.streaming.LoadOrStore(line.Fields["remote-peer-id"], time.Now())
		return
	}
	id := line.Fields["peer-id"]
	action, cause, _ := strings.Cut(fmt.Sprint(line.Fields["error"]), " (")
	if !strings.HasSuffix(action, " on pipeline") {
		t.streaming.Delete(id)
	}
	if strings.Contains(cause, streamNotFound) {
		cause = "status 404: the peer does not know this member yet"
	}
	t.failures.Store(id, strings.TrimSuffix(cause, ")"))
}

// ActiveSince returns since when the streams with that peer have been up; zero if they are not, or if it is no peer.
func (t *Transport) ActiveSince(id uint64) time.Time {
	since := t.raft.ActiveSince(types.ID(id))
	if !since.IsZero() || !t.streams.has(id) {
		return since
	}
	// A peer with working streams counts as connected. rafthttp calls the peer inactive from a failed
	// request until a successful one, but while the streams are up, no other request may follow.
	found, _ := t.streaming.Load(hex(id))
	since, _ = found.(time.Time)
	return since
}

// LastFailure returns the URLs at which a peer is dialled, and why the last connection to the peer
// broke or could not be made. The cause is empty if no connection has failed.
func (t *Transport) LastFailure(id uint64) (urls []string, cause string) {
	found, _ := t.failures.Load(hex(id))
	cause, _ = found.(string)
	return t.urlsOf(id), cause
}
