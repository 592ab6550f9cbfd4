package machine

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/raft/recovery"
	"pando/store"
	"pando/store/share"
)

// Package recovery finds these by type assertion.
var (
	_ recovery.RenumberChecker = (*Machine)(nil)
	_ recovery.CopyMender      = (*Machine)(nil)
	_ recovery.Previewer       = (*Machine)(nil)
)

// CheckRenumbered implements recovery.RenumberChecker. The database records shared writes by their
// log index, so a renumbered log would replay the wrong ones into the tree.
func (m *Machine) CheckRenumbered(entries []*raftpb.Entry) error {
	if len(m.sharedDirectories(entries)) > 0 {
		return errors.New("shared directories cannot be replayed from it. Copy the original with `pando backup --data-dir`; " +
			"if it is lost, `etcdctl backup` without --with-v3 saves the v2 keys from this copy")
	}
	return nil
}

// MendCopy implements recovery.CopyMender. Without --with-v3 the copy has only v2's side of a shared
// directory, so the share ends. The copy does not show whether v3's passwords guarded that side,
// so it is served only with --enable-v2. So is a copy that may have had shares and cannot name them.
func (m *Machine) MendCopy(entries []*raftpb.Entry, renumbered bool) (mend [][]byte, err error) {
	replays := slices.ContainsFunc(entries, func(e *raftpb.Entry) bool { return len(e.GetData()) > 0 })
	if replays && (renumbered || slices.ContainsFunc(m.store.View().Members(), isFromEtcdutl)) {
		m.doubtful = map[string]bool{}
		m.log.Warn("this is a copy by `etcdctl backup`, which may leave out log entries. After its snapshot, " +
			"writes with prevIndex may have another result, and POST may name keys differently")
	}
	if !m.v3.IsPlaceholder() {
		if renumbered && replays { // the last entries may hide a gap
			return nil, m.CheckRenumbered(entries)
		}
		if m.options.V2ByDefault && m.lostShareList(entries) && m.v3.EverShared() {
			return nil, errUnnamedShares
		}
		return nil, nil
	}
	dirs := sortedSet(m.sharedDirectories(entries), m.store.View().RecordedShares())
	guarded := dirs
	for _, c := range m.store.View().RemovedCopies() {
		if !c.InV3 { // v2's event history has its keys
			guarded = sortedSet(guarded, []string{c.Dir})
		}
	}
	if m.options.V2ByDefault && len(guarded) > 0 {
		return nil, fmt.Errorf("it has no v3 passwords, which may have guarded the shared %s. To serve these keys "+
			"under v2's rules alone, start it once with --force-new-cluster --enable-v2", strings.Join(guarded, ", "))
	}
	if m.options.V2ByDefault && m.lostShareList(entries) && (m.store.ShowsKeys() || slices.ContainsFunc(entries, namesV2Key)) {
		return nil, errUnnamedShares
	}
	if len(dirs) == 0 {
		return nil, nil
	}
	m.log.Warn("this copy by `etcdctl backup` has no v3 keys, so its shares cannot go on. "+
		"Their directories lack what was written through v3 after the last snapshot", zap.Strings("shared before", dirs))
	for _, dir := range dirs {
		end := share.Ends(dir)
		mend = append(mend, end.Marshal())
	}
	return mend, nil
}

var errUnnamedShares = errors.New("etcd 3.5 has dropped its list of shares, so one API's passwords may no longer guard " +
	"keys that the other API has too. To serve them under each API's own rules, " +
	"start it once with --force-new-cluster --enable-v2")

// lostShareList reports whether the backup command of 3.5 has rewritten a snapshot that could have
// shares, and the copy has not become a cluster yet. The command keeps View.V3, which every share
// needs. It also keeps View.RecordedShares, but Pando 1.0 adds nothing to those, and the copy does
// not say which version wrote the snapshot.
func (m *Machine) lostShareList(entries []*raftpb.Entry) bool {
	v := m.store.View()
	forced := slices.ContainsFunc(entries, func(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal })
	return v.V3 && !forced && slices.ContainsFunc(v.Members(), isFromEtcdutl)
}

func namesV2Key(e *raftpb.Entry) bool {
	decoded, _ := Decode(e.GetData()) // Apply reports what cannot be decoded
	return decoded.Kind == Txn || decoded.Kind == V2 && strings.HasPrefix(decoded.Command.Path, store.KeysPrefix+"/")
}

// isFromEtcdutl recognizes the member that the backup command of 3.5 puts into a snapshot. That
// command drops the snapshot's shares, so v3 writes to them take no v2 index either.
func isFromEtcdutl(m store.Member) bool {
	return slices.Contains(m.PeerURLs, "http://use-flag--force-new-cluster:2080") // it has no name there
}

// sharedDirectories returns those that are shared in the restored snapshot or that entries name.
func (m *Machine) sharedDirectories(entries []*raftpb.Entry) []string {
	var dirs []string
	for _, e := range entries {
		if decoded, _ := Decode(e.GetData()); decoded.Kind == Sharing { // Apply reports what cannot be decoded
			dirs = append(dirs, decoded.Command.Path)
		}
	}
	return sortedSet(dirs, m.store.View().Shares)
}

func sortedSet(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// maxDoubtful bounds the keys that reportLostWrite names.
const maxDoubtful = 100

// reportLostWrite comes before a command of a renumbered log is replayed. The dropped entries have
// taken v2 indexes with them, so a write may compare with an index that its key no longer reaches.
// The copy does not say whether the original had accepted that write.
func (m *Machine) reportLostWrite(index uint64, c *store.Command) {
	if c.PrevIndex == 0 || index > m.lastAtStart || len(m.doubtful) >= maxDoubtful {
		return
	}
	key := path.Clean(c.Path)
	root, _ := m.store.Applied()
	n, reached := root.Lookup(key)
	if reached < len(key) || n.Dir() || n.Modified() >= c.PrevIndex || m.doubtful[key] {
		return
	}
	m.doubtful[strings.Clone(key)] = true
	m.log.Error("a write with prevIndex may be lost, because `etcdctl backup` has lowered the indexes. "+
		"`pando dump-log --key` shows it", zap.String("key", strings.TrimPrefix(key, store.KeysPrefix)), zap.Uint64("entry", index),
		logging.MarkClients)
	if len(m.doubtful) == maxDoubtful {
		m.log.Error("further keys may have lost such writes, and are not named")
	}
}
