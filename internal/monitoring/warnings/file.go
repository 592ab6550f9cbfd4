package warnings

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/internal/logging"
	"pando/internal/wait"
)

// The file has one of these lines, then a line of JSON for each entry, and then spaces.
const (
	stateRunning = "running\n"
	stateStopped = "stopped\n"
)

const (
	savePause = 2 * time.Second
	// stopPatience is how long a stop waits for the last write, which normally only fills the page cache.
	stopPatience = time.Second
	// spareBytes are the spaces that leave room for the warnings about a full disk.
	spareBytes = 8 << 10
	maxFile    = 1 << 20
)

// saver owns the goroutine that writes a List to its file. The file is opened once and overwritten in
// place. So a save creates nothing in a directory that has been emptied, and never reaches a disk that
// was mounted later. The file is never synced: a power cut may lose or damage its lines.
type saver struct {
	stop    context.CancelFunc
	final   string // the state to write at the end; set before stop is called
	running sync.WaitGroup
}

// StartSaving loads the entries of earlier runs from a file, and then keeps the file up to date. It
// works in the background, creates no directory and ignores failures. The caller holds the lock of
// the data directory, and calls StopSaving later.
func (l *List) StartSaving(disk fsys.FS, path string, log *zap.Logger) {
	ctx, stop := context.WithCancel(context.Background())
	s := &saver{stop: stop}
	s.running.Go(func() {
		file, err := disk.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return
		}
		defer file.Close()
		old, _ := io.ReadAll(io.LimitReader(file, maxFile))
		l.restore(decode(old))
		if bytes.HasPrefix(old, []byte(stateRunning)) {
			log.Warn("the previous run did not stop cleanly: the process crashed or was killed, or the machine went down")
		}
		size := l.save(file, stateRunning, len(old))
		for wait.For(ctx, l.changed) {
			size = l.save(file, stateRunning, size)
			wait.Sleep(ctx, savePause)
		}
		l.save(file, s.final, size)
	})
	l.saver.Store(s)
}

// StopSaving saves the list for the last time, with the error that has ended the member, if any.
func (l *List) StopSaving(cause error) {
	if cause != nil && l.saver.Load() != nil {
		finding, _ := logging.SplitAdvice(cause.Error())
		l.record(zap.ErrorLevel, "this member has stopped itself: "+finding)
	}
	l.stopSaving(stateStopped)
}

// stopSaving leaves the goroutine behind only if the disk hangs.
func (l *List) stopSaving(state string) {
	s := l.saver.Swap(nil)
	if s == nil {
		return
	}
	s.final = state
	s.stop()
	wait.AtMost(stopPatience, s.running.Wait)
}

// save overwrites a file of the given size, and returns the new size.
func (l *List) save(file fsys.File, state string, size int) int {
	text := bytes.NewBufferString(state)
	lines := json.NewEncoder(text)
	lines.SetEscapeHTML(false)
	for _, e := range l.Since(time.Time{}) {
		_ = lines.Encode(e) // an entry with an impossible time is left out
	}
	text.WriteString(strings.Repeat(" ", max(size-text.Len(), spareBytes)))
	_, _ = file.WriteAt(text.Next(size), 0) // this part needs no room on the disk
	grown, _ := file.WriteAt(text.Bytes(), int64(size))
	return size + grown
}

// decode skips damaged lines.
func decode(text []byte) (entries []Entry) {
	for line := range bytes.Lines(text) {
		e := Entry{loaded: true}
		err := json.Unmarshal(line, &e)
		if err == nil && e.Count > 0 && len(e.Message)+len(e.Details) <= maxText {
			entries = append(entries, e)
		}
	}
	return entries
}
