package warnings

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/internal/logging"
	"pando/test/harness/must"
)

const unclean = "1 the previous run did not stop cleanly: the process crashed or was killed, or the machine went down"

// want compares the entries, each written as its count, message and details.
func want(t *testing.T, l *List, lines ...string) {
	t.Helper()
	var got []string
	for _, e := range l.Since(time.Time{}) {
		got = append(got, strings.TrimSpace(fmt.Sprintln(e.Count, e.Message, e.Details)))
	}
	if got, want := strings.Join(got, "\n"), strings.Join(lines, "\n"); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestWhichLinesAreKept(t *testing.T) {
	log, _ := Attach(zap.NewNop())
	log.Warn("warning")
	log, list := Attach(log)
	log.Debug("debug", logging.MarkKeep)
	log.Info("info")
	log.Info("start", logging.MarkRoutine)
	log.With(logging.MarkKeep, zap.Int("n", 1)).Info("marked")
	log.Error("noisy", logging.MarkOmit)
	log.Error("error", zap.Stack("stack"), logging.Advice("do this"), zap.String("token", "secret"), zap.Error(nil))
	want(t, list, "1 warning", "1 start", "1 marked n=1", "1 error")
}

func TestTextIsMadeHarmless(t *testing.T) {
	log, list := Attach(zap.NewNop())
	log.Warn("a\x1b[2J\u202e", zap.String("user", "x\" from=y\n"), logging.MarkClients)
	log.Warn("url", zap.Error(errors.New(`Get "https://ann:p@ss@host/a?value=secret": EOF`)))
	log.Warn(logging.SplitAdvice("no quorum. If they are gone, start one with --force-new-cluster"))
	log.Warn(logging.SplitAdvice("10.0.0.7 is silent"))
	log.Warn("slow", zap.Duration("password", time.Second))
	want(t, list, `1 a\x1b[2J\u202e user="x' from=y\n"`, `1 url error="Get 'https://host/a': EOF"`,
		"1 no quorum", "1 10.0.0.7 is silent", "1 slow password=1s")
}

func TestRepeatsFormOneEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, list := Attach(zap.NewNop())
		for _, pause := range []time.Duration{2, 38, 1} {
			time.Sleep(2*time.Minute - 1)
			log.Warn("paused", zap.Duration("for", pause*time.Second))
		}
		if len(list.Since(time.Now())) != 1 || len(list.Since(time.Now().Add(1))) != 0 {
			t.Error("Since does not go by an entry's last line")
		}
		time.Sleep(2 * time.Minute)
		log.Warn("paused")
		log.Info("expired", logging.MarkKeep, logging.MarkClients)
		log.Info("expired", logging.MarkKeep, logging.MarkClients)
		want(t, list, "3 paused for=38s", "1 paused", "1 expired", "1 expired")
	})
}

func TestBounds(t *testing.T) {
	log, list := Attach(zap.NewNop())
	long := strings.Repeat("é", 600)
	log.Error("crash"+long, zap.String("why", long))
	for i := range 300 {
		log.Warn("lasting", logging.MarkClients)
		log.Warn(fmt.Sprint(i), logging.MarkClients)
	}
	log.Warn("refused", zap.String("user", long), zap.String("from", "here"), logging.MarkClients)
	all := list.Since(time.Time{})
	if len(all) != 1+256 || all[0].Level != "error" || all[1].Count != 300 || !strings.HasSuffix(all[256].Details, "from=here") {
		t.Fatalf("%d entries: %v ... %v", len(all), all[:2], all[len(all)-1])
	}
	if text, _ := json.Marshal(all[0]); len(text) > 1024 {
		t.Errorf("an entry has %d bytes", len(text))
	}
}

// start begins a run on a file, within a bubble of synctest.
func start(t *testing.T, disk fsys.FS, path string) (*zap.Logger, *List) {
	log, list := Attach(zap.NewNop())
	list.StartSaving(disk, path, log)
	t.Cleanup(func() { list.StopSaving(nil) })
	synctest.Wait()
	return log, list
}

func TestEntriesOutliveTheRun(t *testing.T) {
	type ending struct {
		end  func(*zap.Logger, *List)
		adds []string
	}
	for name, c := range map[string]ending{
		"stop": {func(_ *zap.Logger, l *List) { l.StopSaving(nil) }, nil},
		"kill": {func(*zap.Logger, *List) { time.Sleep(5 * time.Second) }, []string{unclean}},
		"error": {
			func(_ *zap.Logger, l *List) { l.StopSaving(errors.New("bad disk. Replace it")) },
			[]string{"1 this member has stopped itself: bad disk"},
		},
		"fatal": {func(log *zap.Logger, _ *List) {
			go log.WithOptions(zap.WithFatalHook(zapcore.WriteThenGoexit)).Fatal("damage")
		}, []string{"1 damage", unclean}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "warnings")
				log, list := start(t, fsys.OS, path)
				log.Warn("stall")
				synctest.Wait()
				log.Warn("stall") // during the pause between two saves
				c.end(log, list)
				synctest.Wait()
				_, list = start(t, fsys.OS, path)
				want(t, list, append([]string{"2 stall"}, c.adds...)...)
			})
		})
	}
}

func TestDamagedFileAndRestartWithinTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "warnings")
		must.Succeed(t, os.WriteFile(path, []byte("\x00\nnull\n"+`{"message":"old","count":1}`+"\n{\"mess"), 0o600))
		log, list := start(t, fsys.OS, path)
		log.Warn("new")
		list.StopSaving(nil)
		list.StartSaving(fsys.OS, path, log)
		synctest.Wait()
		want(t, list, "1 old", "1 new")
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "warnings")
		var full atomic.Bool
		log, list := start(t, fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
			if c.Grows && full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}), path)
		full.Store(true)
		log.Error("the disk is full")
		list.StopSaving(nil)
		_, list = start(t, fsys.OS, path)
		want(t, list, "1 the disk is full")
	})
}

func TestHungDiskBlocksNobody(t *testing.T) {
	for _, name := range []string{"open", "write"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, list := start(t, fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
					if name == "open" || c.Grows {
						<-t.Context().Done()
						return syscall.EIO // a late call would create the file while its directory is removed
					}
					return nil
				}), filepath.Join(t.TempDir(), "warnings"))
				log.Warn("stall")
				log.Warn("stall")
				want(t, list, "2 stall")
				list.StopSaving(nil)
			})
		})
	}
}

func TestEmptiedDirectoryStaysEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		start(t, fsys.OS, filepath.Join(dir, "member", "warnings"))
		log, list := start(t, fsys.OS, filepath.Join(dir, "warnings"))
		must.Succeed(t, os.Remove(filepath.Join(dir, "warnings")))
		log.Warn("files are missing")
		list.StopSaving(nil)
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("the directory has %v", left)
		}
	})
}
