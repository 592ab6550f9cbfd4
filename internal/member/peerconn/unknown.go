package peerconn

import (
	"go.uber.org/zap"

	"pando/internal/network/peer"
	"pando/raft"
	"pando/store"
)

const (
	// maxUnknown bounds the calls of unknown senders that wait for a greeting. Senders call again.
	maxUnknown = 32
	// maxUnlisted bounds the members that are let in before the log names them.
	maxUnlisted = 128
)

// Leaderless implements transport.Handler.
func (l *Links) Leaderless() bool { return l.m.Leader() == 0 }

// MetUnknown implements transport.Handler.
func (l *Links) MetUnknown(id uint64, urls []string) {
	select {
	case l.unknown <- peer.Member{ID: id, PeerURLs: urls}:
	default:
	}
}

// Unknown delivers the senders that should be greeted, once for each of their calls.
func (l *Links) Unknown() <-chan peer.Member { return l.unknown }

func (l *Links) refused(id uint64, urls []string, otherFounding bool) {
	select {
	case l.strangers <- peer.Stranger{Member: peer.Member{ID: id, PeerURLs: urls}, OtherFounding: otherFounding}:
	default: // the stranger calls again
	}
}

// Strangers delivers some of the calls that were refused because they come from no member of this cluster.
func (l *Links) Strangers() <-chan peer.Stranger { return l.strangers }

// Introduce lets in a member that this one's log does not name yet.
func (l *Links) Introduce(id uint64, urls []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.given[id] != nil || l.unlisted() >= maxUnlisted {
		return
	}
	if err := l.transport.Load().AddRemote(id, urls); err != nil {
		l.m.Log.Debug("another member lists one that cannot be reached", zap.Error(err))
		return
	}
	l.o.Etcd3.Introduce(store.Member{ID: id, PeerURLs: urls})
	l.given[id] = urls
	l.m.Log.Info("learned of a member that joined while this one was away", zap.String("id", raft.FormatID(id)))
}

// unlisted counts the members that were let in, and that the log has not named since. It needs the lock.
func (l *Links) unlisted() (count int) {
	view := l.m.View()
	for id := range l.given {
		if _, listed := view.Member(id); !listed && !view.Removed(id) {
			count++
		}
	}
	return count
}
