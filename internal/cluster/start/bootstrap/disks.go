package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"pando/config"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/internal/wait"
	"pando/raft/wal"
)

// ErrDisksChanged says that the member has to start again, because it would find something else now.
var ErrDisksChanged = errors.New("a disk was mounted, or the member's files have changed")

const (
	lookEvery = 100 * time.Millisecond // while the member waits
	calmTime  = time.Second            // without a change, before it starts again
)

// holdDirectories comes before anything is read. A repair or a takeover moves the directories of the
// log and the snapshots, but never the data directory.
func holdDirectories(cfg *config.Config) []*datadir.Held {
	return []*datadir.Held{datadir.Hold(cfg.DataDir), datadir.Hold(cfg.WALDir), datadir.Hold(cfg.SnapDir)}
}

// Close lets go of the directories, after the member or its wait has ended.
func (s *Start) Close() {
	_ = s.lock.Close() // it may be nil
	for _, dir := range s.dirs {
		dir.Close()
	}
}

// CheckMounts returns ErrDisksChanged if a disk has come or gone during the start. What was decided
// for one disk must not be written to another.
func (s *Start) CheckMounts() error {
	if slices.ContainsFunc(s.dirs, (*datadir.Held).Remounted) {
		return ErrDisksChanged
	}
	return nil
}

// FS returns the file system for state files, which refuses changes once a disk has come or gone.
func (s *Start) FS() fsys.FS { return s.disk }

// sameDisks changes no file once the mounts have changed. So the state files of a
// member beneath a mount point never overwrite those on the disk that hides it.
type sameDisks struct {
	fsys.FS
	start *Start
}

func (d sameDisks) Rename(from, to string) error {
	if err := d.start.CheckMounts(); err != nil {
		return err
	}
	return d.FS.Rename(from, to)
}

func (d sameDisks) OpenFile(name string, flag int, mode os.FileMode) (fsys.File, error) {
	if flag != os.O_RDONLY && d.start.CheckMounts() != nil {
		return nil, ErrDisksChanged
	}
	return d.FS.OpenFile(name, flag, mode)
}

func (d sameDisks) Remove(name string) error {
	if err := d.start.CheckMounts(); err != nil {
		return err
	}
	return d.FS.Remove(name)
}

// filesIn describes the files in a directory whose names end with the suffix.
func filesIn(dir, suffix string) (files []string) {
	entries, _ := os.ReadDir(dir) // a missing directory has none
	for _, e := range entries {
		if info, err := e.Info(); err == nil && !e.IsDir() && strings.HasSuffix(e.Name(), suffix) {
			files = append(files, fmt.Sprint(e.Name(), info.Size(), info.ModTime()))
		}
	}
	return files
}

func (s *Start) files() []string {
	return append(filesIn(s.Config.WALDir, ".wal"), filesIn(s.Config.SnapDir, "")...)
}

// WhileUnchanged runs a wait of a member that has no open log. If the disks change, it cancels the
// wait and returns ErrDisksChanged.
func (s *Start) WhileUnchanged(ctx context.Context, await func(context.Context) error) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	files := s.files()
	watcher.Go(func() {
		for ctx.Err() == nil && s.CheckMounts() == nil && slices.Equal(s.files(), files) {
			wait.Sleep(ctx, lookEvery)
		}
		cancel(ErrDisksChanged)
	})
	err := await(ctx)
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

// Disk is a disk that was mounted over the files of the running member.
type Disk struct {
	OtherMember bool   // its data has another member ID, so the running member is a replacement
	Mark        string // the founding mark on it, or ""
}

// ReturnedDisk returns a disk with other data that hides the files of the running member, or nil.
// An empty disk or a copy of those files does not count: a start on it would lose writes.
func (s *Start) ReturnedDisk(member uint64) *Disk {
	isHidden := func(dir *datadir.Held) bool { return errors.Is(dir.Check(), datadir.ErrHidden) }
	if !slices.ContainsFunc(s.dirs, isHidden) {
		return nil
	}
	cfg := s.Config
	owner, _, err := wal.Owner(s.disk, cfg.WALDir)
	_, missing := s.disk.Stat(cfg.SnapDir)
	if err != nil || missing != nil {
		return nil
	}
	noted := repair.OpenJournal(s.disk, cfg).Notes().Member
	disk := &Disk{
		OtherMember: owner.NodeID != member || (noted != 0 && noted != member),
		Mark:        founding.Load(s.disk, cfg.DataDir, s.log).String(),
	}
	if owner.NodeID == member && noted == s.Journal.Notes().Member && disk.Mark == s.Mark.String() {
		return nil
	}
	return disk
}

// AwaitCalm follows ErrDisksChanged: somebody may still be copying files. It returns nil when this
// process can start again.
func (s *Start) AwaitCalm(ctx context.Context) error {
	for files := s.files(); wait.Sleep(ctx, calmTime) && !slices.Equal(s.files(), files); {
		files = s.files()
	}
	if datadir.IsSelfManaged(s.Config.DataDir) && !s.Config.SelfManaged() {
		return fmt.Errorf("%w: start it again, so that it uses its certificates", ErrDisksChanged)
	}
	return ctx.Err()
}
