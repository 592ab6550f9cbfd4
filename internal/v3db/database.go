package v3db

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
	"pando/internal/v3db/dbfile"
	"pando/internal/v3db/keycount"
	"pando/snapshot"
	"pando/store"
	"pando/store/quota"
	"pando/store/share"
)

// Options configure a Database. The fields are those of v3.Options, which explains them. Only
// Logger is required.
type Options struct {
	QuotaBytes   int64
	Account      *quota.Account // of Store; nil: any amount of memory
	Patience     time.Duration  // how long a write may wait for a compaction
	MinTTL       time.Duration
	AuthToken    string
	AnyToken     bool
	AuthTokenTTL time.Duration
	BcryptCost   int
	Store        *store.Store
	TreeQuota    *quota.Quota // of Store, for shared directories
	// Serving is closed when the member begins to serve keys. Logins before that may be of any age.
	Serving       <-chan struct{}
	EtcdRules     func() bool
	RecordsCopied func() uint64
	Witness       Witness
	Unchecked     bool // serve and copy a file whose checksums are wrong
	Logger        *zap.Logger
}

// Database is the state machine. Whoever applies the log calls Begin, Open, Apply and Cover, one at
// a time. The embedded parts do not know it.
type Database struct {
	liveFile
	diskRoom
	raisedAlarms
	space   Space
	records recordLog
	fanout  *Fanout

	mapSize uint64 // see fitMap
	options Options
	log     *zap.Logger // for etcd's packages
	last    uint64      // the end of the log when this process began
	tokens  auth.TokenProvider

	lessor    *Leases
	kv        mvcc.WatchableKV
	auth      *userStore
	lifetimes lifetimes
	applier   apply.UberApplier
	unalarmed apply.UberApplier // see applierFor

	etcdVersion atomic.Value // a string; see EtcdVersion
	revision    atomic.Int64 // the latest, for callers that must not wait; see mvccBackend
	counts      *keycount.Index

	sharing   *share.Sharing
	entry     entryKV      // kv, for carrying out entries
	asked     sync.Map     // the Memory of the transactions whose answers this member waits for, by ID
	showing   sync.RWMutex // held while v2 shows an entry that v3 does not show yet
	abandoned *time.Timer  // see abandon
	frozenAt  position     // at the last Freeze
}

// New returns a Database for the file at path, which need not exist. Of what etcd's packages log
// only errors are shown: they warn of each request that a client got wrong.
func New(path string, sharing *share.Sharing, o Options) *Database {
	if o.Store == nil {
		o.Store = store.New(store.Options{})
	}
	if o.Account == nil {
		o.Account = quota.NewAccount(o.Store, 0)
	}
	if o.EtcdRules == nil {
		o.EtcdRules = func() bool { return false }
	}
	if o.RecordsCopied == nil {
		o.RecordsCopied = func() uint64 { return math.MaxUint64 }
	}
	d := &Database{
		liveFile: liveFile{path: path, opened: make(chan struct{})}, sharing: sharing, options: o,
		log: o.Logger.WithOptions(zap.IncreaseLevel(zap.ErrorLevel)), counts: keycount.New(),
	}
	d.unchecked, d.changed = o.Unchecked, make(chan struct{}, 1)
	d.mapSize, d.options.QuotaBytes = fitMap(o.QuotaBytes, o.Logger)
	file, margin := &d.liveFile, diskspace.NewMargin(fsys.OS, path)
	d.lifetimes = lifetimes{ttl: cmp.Or(max(0, o.AuthTokenTTL), defaultTokenTTL), used: map[string]time.Time{}}
	d.lessor = &Leases{file: file, ends: map[lease.LeaseID]int64{}}
	d.fanout = newFanout(o.Account.Memory())
	d.records = recordLog{file: file, sharing: sharing, options: &d.options}
	d.diskRoom = diskRoom{file: file, log: o.Logger, margin: margin, forecast: margin.Look, stop: make(chan struct{})}
	d.maxWork = o.Account.Memory() / 32
	d.space = Space{
		file: file, disk: &d.diskRoom, records: &d.records, keys: d.KV,
		leases: d.lessor, expiries: sharedExpiries{sharing: sharing},
		account: o.Account, quota: d.options.QuotaBytes, patience: o.Patience, log: o.Logger,
	}
	d.space.index.Store(newIndexMemory(0))
	o.Account.Join(&d.space)
	return d
}

// Options returns those that are in force. The quota may be lower than the one that was asked for.
func (d *Database) Options() Options { return d.options }

// KV is the keys, for reading: none before the database is open.
func (d *Database) KV() mvcc.WatchableKV {
	if d.IsOpen() {
		return d.kv
	}
	return noKeys{}
}

// Auth is the users and roles, for reading: none before the database is open.
func (d *Database) Auth() auth.AuthStore {
	if d.IsOpen() {
		return d.auth
	}
	return noUsers{}
}

// Lessor has the leases.
func (d *Database) Lessor() *Leases { return d.lessor }

// Space knows the room for writes.
func (d *Database) Space() *Space { return &d.space }

// Fanout knows the watches, and has the events that mvcc could not copy for them.
func (d *Database) Fanout() *Fanout { return d.fanout }

// Begin says where the log begins and ends. index is that of the v2 snapshot that was restored, and belongs says whether
// a database belongs to that.
func (d *Database) Begin(index, last uint64, belongs bool) error {
	d.last = last
	d.starting.Store(true)
	defer d.starting.Store(false)
	if err := d.openTokens(); err != nil || !belongs {
		return err
	}
	at, err := d.look()
	received := snapshot.DatabaseName(filepath.Dir(d.path), index)
	if err == nil && at < index && exists(received) { // the process ended before it was installed
		if err := d.take(received); err != nil {
			return err
		}
		at, err = d.look()
	}
	switch {
	case err != nil:
		return err
	case !exists(d.path):
		return unusable("%s is missing: it has the keys of the v3 API that belong to this directory. "+
			"Put it back, or restore a copy of the whole directory%s", d.path, unfinishedCopy(d.path))
	case at < index:
		return unusable("%s is older than the snapshot beside it (log index %d, not %d or later), so acknowledged writes of the v3 API are missing. "+
			"Put the right file back, or restore a copy of the whole directory", d.path, at, index)
	case d.records.lacks(index, at):
		return unusable("the newest snapshots in %s are missing or damaged, and the log cannot replace them: v2 would lose writes to shared directories. "+
			"Put them back, or restore a backup", filepath.Dir(d.path))
	}
	if err := d.openAtStart(at); err != nil {
		return err
	}
	return snapshot.RemoveDatabases(fsys.OS, filepath.Dir(d.path))
}

// Open is called by the entry that opens the API. When the log is replayed, the database may be there and further ahead.
func (d *Database) Open(index, term uint64) error {
	if d.IsOpen() {
		return nil
	}
	at, err := d.look()
	if err == nil && at > 0 && at < index { // an earlier version found it, passed over what the log had for it, and went on
		err = fmt.Errorf("%s has keys that etcd 3 left behind, and not all that was written since. To begin without them, move it away", d.path)
	}
	if err == nil && !d.Exists() {
		err = d.untilRoom(d.create)
	}
	if err == nil {
		err = d.openAtStart(at)
	}
	if err == nil && at < index {
		d.index.SetConsistentIndex(index, term)
	}
	return err
}

func (d *Database) openAtStart(at uint64) error {
	if at > d.last {
		return unusable("%s is ahead of the log (index %d, and the log ends at %d), so log files are missing, with acknowledged writes in them. "+
			"Put them back, or restore a copy of the whole directory", d.path, at, d.last)
	}
	if err := d.open(); err != nil {
		return errors.Join(err, d.Close())
	}
	return nil
}

// noVerify turns off etcd's own assertions, which look for the names of etcd's functions on the stack.
var noVerify = sync.OnceValue(func() error { return os.Unsetenv("ETCD_VERIFY") })

// openFile opens what look has looked at.
func (d *Database) openFile() backend.Backend {
	d.index = cindex.NewConsistentIndex(nil) // the one before goes on saving that of the file before
	config := backend.DefaultBackendConfig(d.log)
	config.Path, config.Hooks = d.path, saveIndex{d.index}
	config.MmapSize = d.mapSize
	config.BackendFreelistType = bolt.FreelistMapType // an array is slow in a file with many gaps
	d.margin.Replaced()
	b := dbfile.Open(config, d.retryCommit)
	schema.CreateMetaBucket(b.BatchTx())
	d.index.SetBackend(b)
	d.noteOpened(b, d.looked)
	d.current.Store(b)
	return b
}

func (d *Database) open() error {
	if err := noVerify(); err != nil {
		return err
	}
	b := d.openFile()
	b.SetTxPostLockInsideApplyHook(d.advance)
	d.lessor.Lessor = lease.NewLessor(d.log, b, membership.NewCluster(d.log), lessorConfig())
	if err := d.openKeys(b); err != nil {
		return err
	}
	d.lessor.SetRangeDeleter(d.deleter)
	d.openAuth()
	if err := d.prepareToApply(); err != nil {
		return err
	}
	close(d.opened)
	return nil
}

// prepareToApply makes what carries out entries. It knows the file, so a new one needs a new one.
func (d *Database) prepareToApply() error {
	alarms, err := v3alarm.NewAlarmStore(d.log, schema.NewAlarmBackend(d.log, d.backend()))
	if err != nil {
		return err
	}
	d.raisedAlarms.store = alarms
	d.raisedAlarms.update(d.options.Logger)
	d.lessor.count.Store(int64(len(d.lessor.Leases())))
	d.readEtcdVersion()
	d.entry.WatchableKV, d.entry.witnessed.witness = d.kv, d.options.Witness
	d.records.trim(0)
	options := apply.ApplierOptions{
		Logger: d.log, KV: &d.entry, AlarmStore: alarms, AuthStore: d.auth, Lessor: d.lessor, Cluster: membership.NewCluster(d.log),
		RaftStatus: nobody{}, ConsistentIndex: d.index, TxnModeWriteWithSharedBuffer: true, Backend: d.backend(),
		QuotaBackendBytesCfg: noQuota, WarningApplyDuration: slowApply,
	}
	d.applier = apply.NewUberApplier(options)
	options.AlarmStore = &v3alarm.AlarmStore{}
	d.unalarmed = apply.NewUberApplier(options)
	return nil
}

// deleter is how leases delete their keys.
func (d *Database) deleter() lease.TxnDelete { return d.entry.Write(traceutil.TODO()) }

const (
	minTTL    = 2 // seconds, the same on all members; Options.MinTTL may ask for more
	noQuota   = -1
	slowApply = time.Second // to apply one entry: it is logged
)

// saveIndex puts the index into each transaction of the database.
type saveIndex struct{ index cindex.ConsistentIndexer }

// OnPreCommitUnsafe implements backend.Hooks.
func (s saveIndex) OnPreCommitUnsafe(tx backend.UnsafeReadWriter) { s.index.UnsafeSave(tx) }

// Cover is called in the step in which a snapshot of the v2 state at index is taken. The snapshot may get its name when the
// returned function has returned, which any goroutine may call: by then the database durably has all entries up to index.
func (d *Database) Cover(index, term uint64) (settle func()) {
	if !d.IsOpen() {
		return func() {}
	}
	d.records.forget()
	if d.index.ConsistentIndex() < index { // the last entries were v2's, which do not touch the database
		d.index.SetConsistentIndex(index, term)
	}
	return d.Commit
}

// Close writes what is not durable yet, and closes the file, if it is open. Nobody may use the Database any more.
func (d *Database) Close() error {
	d.margin.Close() // the last commit may need the room
	if d.abandoned != nil {
		d.abandoned.Stop()
		return nil
	}
	d.closing.Wait()
	file := d.backend()
	if file == nil {
		return nil
	}
	d.current.Store(nil)
	var err error
	if d.lessor.Lessor != nil {
		d.lessor.Stop()
	}
	if d.auth != nil {
		err = d.auth.Close()
	}
	if d.kv != nil {
		err = errors.Join(err, d.kv.Close())
	}
	return errors.Join(err, file.Close())
}

var errNoDatabaseCame = errors.New("the leader has sent no database, although the v3 API is open")

// Install replaces everything by the database that came with a snapshot from the leader, which is "" if none came. Watches go on.
// It is called by whoever applies the log, behind all entries that the snapshot covers.
func (d *Database) Install(file string) error {
	if file == "" {
		if d.IsOpen() {
			return errNoDatabaseCame
		}
		return nil
	}
	if before := d.current.Load(); before != nil {
		before.Retire() // or a defragmentation would rename its copy over the new file
	}
	d.replace.Lock()
	defer d.replace.Unlock()
	if err := d.take(file); err != nil {
		return err
	}
	if _, err := d.look(); err != nil {
		return err
	}
	if d.IsOpen() {
		return d.reopen()
	}
	return d.open()
}

// reopen has everything read the file that is there now. Leases come before keys, which are attached to them.
func (d *Database) reopen() error {
	before := d.backend()
	b := d.openFile()
	d.lessor.Recover(b, d.deleter)
	if err := d.openKeys(b); err != nil {
		return err
	}
	b.SetTxPostLockInsideApplyHook(d.advance)
	d.auth.install(b)
	d.closing.Go(func() { // when the last reader has ended
		if err := before.Close(); err != nil {
			d.log.Warn("the database before a snapshot cannot be closed")
		}
	})
	return d.prepareToApply()
}
