package v3

import (
	"cmp"
	"context"
	"crypto/sha256"
	"hash"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/internal/api/grpcserver"
	"pando/internal/network/httpconn"
	"pando/internal/network/netaddr"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/snapshot"
	"pando/store"
)

// quorumPatience is how long a snapshot waits to learn whether this member is up to date.
const quorumPatience = 2 * time.Second

// tooSlow is the reason that the log gives for disconnecting a slow reader.
const tooSlow = "it reads a snapshot too slowly"

// Snapshot sends the database, then the v2 half, and then the SHA-256 of both. If that half has no data,
// or is hidden from the caller, only its index is sent.
// Without a quorum it sends what this member has: that is when a snapshot is needed most.
func (m *maintenanceServer) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	ctx := stream.Context()
	if err := m.member.AwaitV3(ctx); err != nil {
		return asStatus(err)
	}
	if !m.catchUp(ctx) && ctx.Err() == nil {
		m.warnSeldom("sending a snapshot that no quorum has confirmed: it may lack the latest writes")
	}
	account := grpcserver.CallOf(ctx).Account()
	to := &blobs{stream: stream, guard: m.options.Guard, account: account, sum: sha256.New()}
	send := m.sendDatabaseAndIndex
	switch v := m.view(); {
	case hasV2Data(v) && !m.hidesV2(ctx):
		send = m.sendBoth
	case v.HasKeys(store.KeysPrefix) && m.options.Guard.Serves(v, access.WithV2):
		m.warnSeldom("sending a snapshot without the v2 keys, because its client may have no access to " +
			"--listen-client-http-urls: set --remote-backups, or save snapshots on this machine")
	}
	if err := send(to); err != nil {
		return asStatus(err)
	}
	return to.send(to.sum.Sum(nil))
}

func (m *maintenanceServer) view() *store.View { return m.db.Options().Store.View() }

// sendDatabase sends the pages of the database, which is empty if the v3 API has not been used.
func (m *maintenanceServer) sendDatabase(to *blobs) error {
	pages, err := m.reader.Image()
	if err != nil {
		return err
	}
	return m.sendPages(to, pages)
}

// sendDatabaseAndIndex sends the database, and the note of the v2 index.
func (m *maintenanceServer) sendDatabaseAndIndex(to *blobs) error {
	to.left = snapshot.Sector
	if err := m.sendDatabase(to); err != nil {
		return err
	}
	_, err := to.Write(snapshot.IndexNote(m.view().Index))
	return err
}

// sendPages sends the pages of a database, and closes them.
func (m *maintenanceServer) sendPages(to *blobs, pages snapshot.Database) error {
	to.left += pages.Size()
	stop := to.account.CutWhen(tooSlow, m.db.Outgrown())
	_, err := pages.WriteTo(to)
	stop()
	return cmp.Or(err, pages.Close())
}

// sendBoth sends both halves of the state, as of one entry.
func (m *maintenanceServer) sendBoth(to *blobs) error {
	ctx := to.stream.Context()
	if err := m.allowV2Half(ctx); err != nil {
		return err
	}
	replaced := m.view().Replaced()
	backup, err := m.options.Backup()
	if err != nil {
		return err
	}
	whole := backup.Halves()
	if err := m.allowV2Half(ctx); err != nil { // passwords may have been switched on meanwhile
		return cmp.Or(err, whole.Close())
	}
	release := m.options.Budget.Pin(budget.Pin{
		Account: to.account, Remote: from(ctx), Size: whole.Stream.Size(),
		Replaced: func() int64 { return m.view().Replaced() - replaced },
		Abort:    func() { to.account.Cut(tooSlow) },
	})
	defer release()
	essential := m.view().HasKeys(store.KeysPrefix) || m.options.Guard.NeedsV2Passwords(m.view())
	appendix := snapshot.Appendix{Stream: whole.Stream, Optional: !essential}
	to.left = appendix.Size()
	if whole.Database == nil {
		err = m.sendDatabase(to)
	} else {
		err = m.sendPages(to, whole.Database)
	}
	if err == nil {
		_, err = appendix.WriteTo(to)
	}
	return err
}

// hasV2Data reports whether a restore of the database alone would lose keys, users, roles or shares.
func hasV2Data(v *store.View) bool {
	return v.HasKeys(store.KeysPrefix) || v.HasKeys("/2/users") || v.HasKeys("/2/roles") || len(v.Shares) > 0
}

// hidesV2 reports whether the caller gets only the database, as from etcd, because it may have no
// other way to the v2 keys: it has no login, the v2 API is not on its port, and /v2/snapshot would refuse it.
func (m *maintenanceServer) hidesV2(ctx context.Context) bool {
	guard := m.options.Guard
	reachesV2 := guard.Serves(m.view(), access.WithV2) && !m.options.HTTPElsewhere
	return !reachesV2 && !guard.Now().Any() && !m.options.RemoteBackups && !fromThisMachine(ctx)
}

// allowV2Half demands v2's root if only v2 has passwords. If v3 has passwords, the stream admits only
// v3's root, at each message.
func (m *maintenanceServer) allowV2Half(ctx context.Context) error {
	if m.options.Guard.Now().Need(access.V3, access.Server) == access.RootV2 {
		return m.authorizer.allowRootV2(ctx)
	}
	return nil
}

// machineKey is the metadata by which the gateway tells where a request in JSON comes from.
const machineKey = "pando-from-this-machine"

// noteMachine sets machineKey, behind any value that the client has sent. Only a snapshot gets it,
// because listing the machine's addresses is slow.
func noteMachine(ctx context.Context, r *http.Request) metadata.MD {
	if method, _ := runtime.RPCMethod(ctx); method != pb.Maintenance_Snapshot_FullMethodName {
		return nil
	}
	return metadata.Pairs(machineKey, strconv.FormatBool(netaddr.FromThisMachine(r.RemoteAddr, r.Header.Values)))
}

// fromThisMachine is netaddr.FromThisMachine for a call.
func fromThisMachine(ctx context.Context) bool {
	header := func(name string) []string { return metadata.ValueFromIncomingContext(ctx, strings.ToLower(name)) }
	remote, throughGateway := grpcserver.CallOf(ctx).Remote()
	if !throughGateway {
		return netaddr.FromThisMachine(remote, header)
	}
	noted := header(machineKey)
	return len(noted) > 0 && noted[len(noted)-1] == "true"
}

// catchUp reports whether all acknowledged writes have been applied here, after a short wait.
func (m *maintenanceServer) catchUp(ctx context.Context) bool {
	if leader, _ := m.member.WatchLeader(); leader == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, quorumPatience)
	defer cancel()
	return m.member.ReadBarrier(ctx) == nil
}

// blobs sends what is written to it, and disconnects a client that does not keep the pace.
type blobs struct {
	stream   pb.Maintenance_SnapshotServer
	guard    *access.Guard
	account  *budget.Account
	schedule httpconn.Pace
	left     int64
	sum      hash.Hash
}

// Write implements io.Writer.
func (b *blobs) Write(p []byte) (int, error) {
	b.left -= int64(len(p))
	b.sum.Write(p)
	return len(p), b.send(p)
}

// send sends one blob, which the caller may reuse afterwards. It disconnects a client that misses the
// blob's deadline, or that stalls while it holds up another request.
func (b *blobs) send(blob []byte) error {
	deadline := b.schedule.Next(len(blob), httpconn.PaceTimeout)
	late := time.AfterFunc(time.Until(deadline), func() { b.account.Cut(tooSlow) })
	defer late.Stop()
	done := b.guard.Writing(access.Snapshot, func() { b.account.Cut(budget.WhyAborted) })
	defer done()
	return b.stream.Send(&pb.SnapshotResponse{RemainingBytes: uint64(max(b.left, 0)), Blob: blob, Version: Version})
}
