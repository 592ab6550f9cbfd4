package v3

import (
	"errors"
	"fmt"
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

	"pando/fsys"
	"pando/internal/host/room"
	"pando/internal/v3db/dbfile"
	"pando/internal/v3db/keycount"
	"pando/share"
	"pando/snapshot"
)

// Database is the state machine. Begin, Open, Apply and Cover are called by whoever applies the log, one at a time.
type Database struct {
	path    string
	mapSize uint64 // see fitMap
	options Options
	log     *zap.Logger
	last    uint64 // the end of the log when this process began
	tokens  auth.TokenProvider
	opened  chan struct{} // closed when what follows is there

	file      atomic.Pointer[dbfile.File] // another one after Install
	replace   sync.RWMutex                // held by Install, and for reading in withFile
	index     cindex.ConsistentIndexer    // of the last entry whose effect is in the database
	lessor    lease.Lessor
	kv        mvcc.WatchableKV
	auth      *userStore
	applier   apply.UberApplier
	unalarmed apply.UberApplier // see applierFor

	raised      raisedAlarms
	etcdVersion atomic.Value // a string; see EtcdVersion

	revision atomic.Int64 // the latest, for callers that must not wait; see keyFile
	counts   *keycount.Index
	events   eventCache
	leases   atomic.Int64 // their number; see countingLessor

	sharing   *share.Sharing
	entry     entryKV      // kv, for carrying out entries
	asked     sync.Map     // the IDs of the transactions whose answers this member waits for
	showing   sync.RWMutex // held while v2 shows an entry that v3 does not show yet
	abandoned *time.Timer  // see abandon

	space       space
	unsaved     unsaved
	recordBytes atomic.Int64 // see records.go

	defragTurn chan struct{} // holds a token during a defragmentation

	images  images
	closing sync.WaitGroup // files that were replaced, and are still read

	margin   *room.Margin
	forecast func(size, more int64) room.Forecast // margin.Look
	waiting  atomic.Int32                         // entries and commits that wait for room
	retrying atomic.Int32                         // commits that have found none
	starting atomic.Bool                          // Begin runs; it waits for no room, because nobody could call Stop
	stop     chan struct{}                        // closed by Stop
}

// New returns a Database for the file at path, which need not exist. Of what etcd's packages log
// only errors are shown: they warn of each request that a client got wrong.
func New(path string, sharing *share.Sharing, o Options) *Database {
	var mapSize uint64
	mapSize, o.QuotaBytes = fitMap(o.QuotaBytes, o.Logger)
	margin := room.NewMargin(fsys.OS, path)
	return &Database{
		path: path, mapSize: mapSize, sharing: sharing, options: o, log: o.Logger.WithOptions(zap.IncreaseLevel(zap.ErrorLevel)),
		opened: make(chan struct{}), stop: make(chan struct{}), counts: keycount.New(),
		defragTurn: make(chan struct{}, 1), margin: margin, forecast: margin.Look,
	}
}

// Opened is closed when the log holds v3 requests and the database is there.
func (d *Database) Opened() <-chan struct{} { return d.opened }

// IsOpen reports whether Opened is closed.
func (d *Database) IsOpen() bool {
	select {
	case <-d.opened:
		return true
	default:
		return false
	}
}

// backend is the file that is open, nil if none is.
func (d *Database) backend() backend.Backend {
	if b := d.file.Load(); b != nil {
		return b
	}
	return nil
}

// withFile calls use with the file that is open, which Install does not replace meanwhile. Whoever applies the log does not need it,
// nor does who reads through kv.
func (d *Database) withFile(use func(backend.Backend)) {
	d.replace.RLock()
	defer d.replace.RUnlock()
	use(d.backend())
}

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
		return fmt.Errorf("%s is missing: it has the keys of the v3 API that belong to this directory. Put it back, or restore a copy of the whole directory", d.path)
	case at < index:
		return fmt.Errorf("%s is older than the snapshot beside it (log index %d, not %d or later), so acknowledged writes of the v3 API are missing. "+
			"Put the right file back, or restore a copy of the whole directory", d.path, at, index)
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
		return fmt.Errorf("%s is ahead of the log (index %d, and the log ends at %d), so log files are missing, with acknowledged writes in them. "+
			"Put them back, or restore a copy of the whole directory", d.path, at, d.last)
	}
	if err := d.open(); err != nil {
		return errors.Join(err, d.Close())
	}
	close(d.opened)
	return nil
}

// look finds out whether bbolt can use the file, because etcd's backend ends the process where it cannot, and which index it has.
// A file that is missing has 0.
func (d *Database) look() (index uint64, err error) {
	if !exists(d.path) {
		return 0, nil
	}
	if index, err = IndexOf(d.path); err != nil {
		return 0, err
	}
	return index, withDamage(d.path, func() error {
		file, err := bolt.Open(d.path, 0o600, &bolt.Options{Timeout: time.Second})
		if err != nil { // a full disk has no room for the list of free pages, which only saves time
			file, err = bolt.Open(d.path, 0o600, &bolt.Options{Timeout: time.Second, NoFreelistSync: true})
		}
		if err != nil {
			return notOpened(d.path, err)
		}
		return file.Close()
	})
}

// Applied is the last entry that the database has, 0 if it is not open.
func (d *Database) Applied() uint64 {
	if !d.IsOpen() {
		return 0
	}
	return d.index.ConsistentIndex()
}

// Exists reports whether the file is there, whether or not it is open.
func (d *Database) Exists() bool { return exists(d.path) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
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
	d.file.Store(b)
	return b
}

func (d *Database) open() error {
	if err := noVerify(); err != nil {
		return err
	}
	b := d.openFile()
	b.SetTxPostLockInsideApplyHook(d.advance)
	d.lessor = lease.NewLessor(d.log, b, membership.NewCluster(d.log), lease.LessorConfig{MinLeaseTTL: minTTL, CheckpointPersist: true})
	d.lessor = countLeases(d.lessor, &d.leases)
	if err := d.openKeys(b); err != nil {
		return err
	}
	d.lessor.SetRangeDeleter(d.deleter)
	d.openAuth()
	return d.prepareToApply()
}

// prepareToApply makes what carries out entries. It knows the file, so a new one needs a new one.
func (d *Database) prepareToApply() error {
	alarms, err := v3alarm.NewAlarmStore(d.log, schema.NewAlarmBackend(d.log, d.backend()))
	if err != nil {
		return err
	}
	d.raised.follow(alarms, d.options.Logger)
	d.readEtcdVersion()
	d.entry.WatchableKV, d.entry.witnessed.witness = d.kv, d.options.Witness
	d.trimRecords(0)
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

// advance is called when an entry begins to write, with the transaction locked: the entry's index goes where its effect goes.
func (d *Database) advance() {
	if index, term := d.index.ConsistentApplyingIndex(); index > d.index.UnsafeConsistentIndex() {
		d.index.SetConsistentIndex(index, term)
	}
}

// Cover is called in the step in which a snapshot of the v2 state at index is taken. The snapshot may get its name when the
// returned function has returned, which any goroutine may call: by then the database durably has all entries up to index.
func (d *Database) Cover(index, term uint64) (settle func()) {
	if !d.IsOpen() {
		return func() {}
	}
	d.forgetRecords()
	if d.index.ConsistentIndex() < index { // the last entries were v2's, which do not touch the database
		d.index.SetConsistentIndex(index, term)
	}
	return func() { d.withFile(backend.Backend.ForceCommit) }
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
	d.file.Store(nil)
	var err error
	if d.lessor != nil {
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
