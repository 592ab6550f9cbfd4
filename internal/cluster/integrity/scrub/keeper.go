package scrub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/member"
	"pando/internal/wait"
)

const (
	// lookEvery is how often the directories are looked at, for the changes that inotify does not report.
	lookEvery = time.Second
	// A removal is taken to be over when no directory has changed for calmTime, or after calmTries.
	calmTime  = 100 * time.Millisecond
	calmTries = 10
	// snapshotTime bounds the wait for a new snapshot.
	snapshotTime = time.Minute
)

// keeper puts back files and directories that are removed under the running member. While it cannot,
// the member is suspended.
type keeper struct {
	member        *member.Member
	log, database *part
	pki           string
	removals      removals
	leaving       func() bool // see New

	mu      sync.Mutex    // held in keep
	dirs    [4]*directory // parents first
	small   smallFiles
	failure error // of the last keep
}

func newKeeper(m *member.Member, log, database *part, leaving func() bool) *keeper {
	cfg := m.Config
	k := &keeper{
		member: m, log: log, database: database, removals: newRemovals(), leaving: leaving,
		pki: filepath.Join(cfg.DataDir, datadir.PKI), small: smallFiles{dataDir: cfg.DataDir},
		dirs: [...]*directory{
			{path: cfg.DataDir}, {path: datadir.InMember(cfg.DataDir)},
			{path: cfg.WALDir, written: true}, {path: cfg.SnapDir, written: true},
		},
	}
	for _, d := range k.dirs {
		d.held = datadir.Hold(d.path)
	}
	k.small.remember()
	return k
}

func (k *keeper) close() {
	k.removals.close()
	for _, d := range k.dirs {
		d.held.Close()
	}
}

type stamps [5]stamp

func (k *keeper) stamps() (all stamps) {
	for i, d := range k.dirs {
		all[i] = stampOf(d.path)
	}
	all[len(k.dirs)] = stampOf(k.pki)
	return all
}

// run calls keep after each change of a directory, and returns the result of a last call when ctx ends.
func (k *keeper) run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	defer k.removals.close()
	watching.Go(func() {
		for k.removals.next() {
			if !k.missing() { // an attempt that fails removes files itself
				_ = k.keep() // it logs
			}
		}
	})
	last, before := k.stamps(), stamps{} // two changes may have the same time, so each gets a second look
	for _ = k.keep(); wait.Beat(ctx, lookEvery); {
		now := k.stamps()
		gone := slices.Contains(now[:len(k.dirs)], stamp{}) // it may have been put back and removed again
		if gone || now != last || now != before || k.missing() {
			_ = k.keep() // it logs
		}
		last, before = now, last
	}
	return k.keep()
}

func (k *keeper) missing() bool { return k.log.missing.Load() || k.database.missing.Load() }

// keep returns nil if a start would find all files. A stop does not cut it short: the open files may
// be the only copy.
func (k *keeper) keep() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if wait.Closed(k.member.Done()) {
		return k.failure
	}
	if k.look() == nil && k.failure == nil {
		k.small.remember()
		return nil
	}
	k.awaitCalm()
	err := k.look()
	if !errors.Is(err, datadir.ErrDisplaced) {
		err = k.putBack()
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", datadir.ErrNotInPlace, err)
		isNews := k.failure == nil || (errors.Is(err, datadir.ErrDisplaced) && err.Error() != k.failure.Error())
		if isNews && !k.leaving() {
			k.member.Log.Error("writes are refused, will retry: back this member up before you stop it", zap.Error(err))
		}
	}
	k.failure = err
	k.member.Suspend(err)
	k.member.Database().SetDisplaced(errors.Is(err, datadir.ErrDisplaced))
	if err == nil {
		k.log.noteHealed(&k.log.missing)
		k.database.noteHealed(&k.database.missing)
	}
	return err
}

// look notes which parts are missing. Of its findings it returns datadir.ErrDisplaced first.
func (k *keeper) look() (found error) {
	note := func(p *part, err error) {
		displaced := errors.Is(err, datadir.ErrDisplaced)
		if !displaced && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return // other errors do not say that anything is gone
		}
		if p.noteFound(&p.missing, err); found == nil || displaced && !errors.Is(found, datadir.ErrDisplaced) {
			found = err
		}
	}
	for _, d := range k.dirs {
		k.removals.watch(d.path) // it may be a new one
		note(k.log, d.check())
	}
	if k.member.Config.SelfManaged() {
		_, err := os.Stat(k.pki)
		note(k.log, err)
	}
	note(k.log, k.member.CheckFiles())
	note(k.database, k.member.Database().CheckName())
	return found
}

func (k *keeper) awaitCalm() {
	for range calmTries {
		before := k.stamps()
		if time.Sleep(calmTime); k.stamps() == before {
			return
		}
	}
}

func (k *keeper) putBack() error {
	for _, d := range k.dirs {
		if err := d.putBack(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), snapshotTime)
	defer cancel()
	if err := k.member.PutBackFiles(ctx); err != nil { // the log has the lock, so it comes first
		return err
	}
	err := k.small.putBack()
	if db := k.member.Database(); db.CheckName() != nil {
		db.SetDisplaced(false)
		err = cmp.Or(db.Rewrite(context.Background()), err)
	}
	return cmp.Or(err, k.look())
}
