package autobackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"go.uber.org/zap"

	"pando/internal/backup"
	"pando/internal/backup/rounds"
	"pando/internal/host/diskspace"
	"pando/internal/wait"
	"pando/snapshot"
)

var errDiffers = errors.New("this member's data differs from another's: " +
	"earlier backups are kept, and while it serves, new ones get -differs in their names")

// round returns nil if a verified backup holds the data that the cluster had when it was called.
func (s *Schedule) round(ctx context.Context) error {
	data, differs, err := s.inspect(ctx)
	if err != nil {
		return err
	}
	series := s.series(differs)
	if !s.isSaved(ctx, series, data) {
		if err := s.save(ctx, series, data); err != nil {
			return err
		}
	}
	if !differs && s.checker.Verdict().Own() != "" { // found during this round
		return errDiffers
	}
	err = series.removeOld(s.options.Keep)
	s.giveWay(s.size / 8) // now, so that the data may grow and the next round still verifies first
	if differs {
		return errors.Join(errDiffers, err)
	}
	return err
}

// inspect returns the fingerprint of the cluster's data, and whether this member's is known to differ.
func (s *Schedule) inspect(ctx context.Context) (data uint64, differs bool, err error) {
	if differs, err = s.Confirm(ctx); err != nil {
		return 0, false, err
	}
	// The image is taken later. A write in between costs one backup too many, never one too few.
	err = s.Use(ctx, func(m rounds.Member) (err error) {
		data, err = fingerprint(ctx, m)
		return err
	})
	return data, differs, err
}

// isSaved reports whether the newest file of a series has data with that fingerprint, and is whole.
func (s *Schedule) isSaved(ctx context.Context, in series, data uint64) bool {
	files, err := in.files()
	if err != nil || len(files) == 0 {
		return false
	}
	newest := files[len(files)-1]
	if newest.name != s.record.Newest || data != s.record.Fingerprint {
		return false
	}
	path := filepath.Join(in.dir, newest.name)
	file, err := os.Open(path)
	if err == nil {
		defer file.Close()
		_, err = snapshot.Verify(wait.Checked(file, ctx.Err), newest.size, nil) // a large file must not hold up a stop
	}
	if err != nil && ctx.Err() == nil {
		s.damaged = newest.name
		s.log.Warn("the newest backup is damaged, writing another", zap.String("file", path), zap.Error(err))
	}
	return err == nil
}

// save adds a verified, durable file to a series.
func (s *Schedule) save(ctx context.Context, in series, data uint64) error {
	if err := s.record.establish(s.options.DataDir); err != nil {
		return err
	}
	if err := backup.MakeDirDurably(in.dir); err != nil {
		return explain(err)
	}
	in.removeUnfinished()
	name, err := in.nextName(s.options.Name, time.Now())
	if err != nil {
		return err
	}
	path := filepath.Join(in.dir, name)
	found, err := s.write(ctx, in, path)
	if err != nil {
		return explain(err)
	}
	s.log.Info("wrote a backup", zap.String("file", path),
		zap.Uint64("index", found.Index), zap.Int64("bytes", found.Bytes))
	s.record.Newest, s.record.Fingerprint = name, data
	if err := s.record.save(s.options.DataDir); err != nil {
		s.log.Warn("cannot record the backup: the next start will write another", zap.Error(err))
	}
	return nil
}

// write gives the file its name only after it has been read back.
func (s *Schedule) write(ctx context.Context, in series, path string) (found *backup.Contents, err error) {
	image, size, err := s.OpenImage(ctx)
	if err != nil {
		return nil, err
	}
	defer image.Close()
	s.size = size
	s.giveWay(0)
	if err := s.checkRoom(s.roomForNext(in)); err != nil {
		return nil, err
	}
	err = backup.WriteDurably(path, func(w io.Writer) error {
		if _, err := io.Copy(&writer{to: w, check: func() error { return s.checkRoom(diskspace.LeftByBackups) }}, image); err != nil {
			return err
		}
		file := w.(io.ReadSeeker)
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		found, err = backup.Verify(wait.Checked(file, ctx.Err), s.size)
		return err
	})
	return found, err
}

// explain adds the usual cause to an error of the backups' directory.
func explain(err error) error {
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w; under systemd, name the directory in ReadWritePaths=", err)
	}
	return err
}

// checkEvery is how many bytes are written between two checks whether to go on.
const checkEvery = 1 << 20

// writer fails once check does.
type writer struct {
	to        io.Writer
	check     func() error
	unchecked int
}

func (w *writer) Write(b []byte) (int, error) {
	if w.unchecked += len(b); w.unchecked >= checkEvery {
		w.unchecked = 0
		if err := w.check(); err != nil {
			return 0, err
		}
	}
	return w.to.Write(b)
}
