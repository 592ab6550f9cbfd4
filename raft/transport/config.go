package transport

import (
	"context"
	"io"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/network/tlsconfig"
)

// Handler is what the transport needs of the member that it serves. Its methods are called from many goroutines.
type Handler interface {
	// Process takes a message from another member. A MsgProp may carry a term, and its sender may have it from a third
	// member. It gives up when ctx ends. An error is logged, and for POST /raft it becomes a 500.
	Process(ctx context.Context, m *raftpb.Message) error
	// ReportUnreachable says that a message to that member was lost. It must not block: Send calls it.
	ReportUnreachable(id uint64)
	// ReportSnapshot says how the sending of a snapshot to that member ended. It must not block: Send calls it.
	ReportSnapshot(id uint64, ok bool)
	// Removed reports whether that id was a member and was removed.
	Removed(id uint64) bool
	// Member reports whether messages are accepted from that id: it is a member, or, while this member is joining, one of
	// the peers it was given.
	Member(id uint64) bool
	// FoundingMark returns the mark of the cluster's founding, or "". Two clusters that were founded
	// with the same flags have the same IDs, so each request carries its sender's mark.
	FoundingMark() string
	// MetMarked says that a member has shown a mark, while this one has none.
	MetMarked(id uint64)
	// Leaderless reports whether the member knows no leader.
	Leaderless() bool
	// MetUnknown says that a sender may have joined while this member was away. urls are where it
	// claims to be. It is refused until Member accepts it.
	MetUnknown(id uint64, urls []string)
}

// Config is what New needs. The Handler, the Logger, TLS and all functions are required.
type Config struct {
	MemberID  uint64
	ClusterID uint64
	PeerURLs  []string // this member's own, announced to peers; an etcd that lags behind answers to them
	Handler   Handler
	Logger    *zap.Logger
	// TLS has the certificates for https peer URLs.
	TLS *tlsconfig.Source
	// Etcd3 decides about peers that run etcd 3; nil: none takes part.
	Etcd3 Etcd3
	// Network is nil except in tests.
	Network host.Network
	// DialTimeout bounds how long it takes to connect to a peer.
	DialTimeout time.Duration
	// Election is the election timeout. The limits for a peer's answers grow with it.
	Election time.Duration
	// Silence is how long a peer may say nothing before it gets messages both ways. Of two that have to do with
	// each other both speak at each heartbeat, and one that hears nothing for an election timeout gives the other up.
	Silence time.Duration
	// AwaitMembers is how long a request for a stream is held if its sender is not known here yet. A refused
	// sender dials again at once, and the TLS handshakes of many that join together would starve them all.
	// It has to be well below the 5 s for which the sender waits.
	AwaitMembers time.Duration

	// ReceiveSnapshot takes a snapshot that a Pando streams: m is the MsgSnap without data, r the bytes of the .snap file. The
	// sender sees success when it returns nil: the snapshot is on disk and m stepped by then. A stream that breaks makes a
	// Read fail. One call at a time: a snapshot of a later term ends ctx, and waits for the call.
	// Its error goes to the sender as text.
	ReceiveSnapshot func(ctx context.Context, m *raftpb.Message, r io.Reader) error
	// Broken says that the process of a peer that is Pando seems to have ended: its connection broke, and a new
	// one was refused. It must not block.
	Broken func(id uint64)
	// Left says that a peer has said goodbye, or has ended without the goodbye that it had promised.
	// failure is the short, printable error that has stopped the peer, if its goodbye names one.
	// Left must not block.
	Left func(id uint64, crashed bool, failure string)
	// Failure is called during Stop. It returns the error that peers are told, or "" for a clean stop.
	// It must not block.
	Failure func() string
	// Name returns what the log calls a peer. It must not block.
	Name func(id uint64) string
	// Connected says that a peer has opened its stream of messages. It must not block.
	Connected func(id uint64)
	// Expelled says that a peer told us that this member was removed from the cluster. It comes once at most.
	Expelled func(err error)
	// Refused says that this member has refused a sender that was never its peer. urls are where
	// the sender claims to be. otherFounding says that it has shown this cluster's ID with another mark.
	// Refused must not block.
	Refused func(id uint64, urls []string, otherFounding bool)
	// RoundTrip receives a peer's round-trip time: when the peer is connected, and twice a minute.
	RoundTrip func(id uint64, took time.Duration)
}
