//go:build long

package admincmd

import (
	"bufio"
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/internal/cli/console"
	"pando/internal/host/fsys"
	"pando/internal/logging"
	"pando/internal/member/refusals"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/warnings"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
)

// witness has the parts of a member that lie between an event and the timeline.
type witness struct {
	file     string
	log      *zap.Logger
	list     *warnings.List
	refusals refusals.Log
	expiries logging.Limiter
}

func newWitness(t *testing.T) *witness {
	w := &witness{file: filepath.Join(t.TempDir(), "warnings")}
	w.log, w.list = warnings.Attach(zap.NewNop())
	return w
}

func (w *witness) refuse(user, from string) {
	w.refusals.Write(w.log, refusals.V2(nil, http.StatusUnauthorized), func() refusals.Request {
		return refusals.Request{Method: "GET", Path: "/v2/keys/", From: from, User: user}
	})
}

func (w *witness) expire(key string) {
	if note, ok := w.expiries.AllowKey(key); ok {
		w.log.Info("a key has expired", zap.String("key", key), note, logging.MarkKeep, logging.MarkClients)
	}
}

// crash continues with what a running member has in its file. The file is written only here,
// because a week of saves would take minutes.
func (w *witness) crash() {
	_ = os.Remove(w.file) // the list has all its entries
	old := w.list
	old.StartSaving(fsys.OS, w.file, w.log)
	synctest.Wait()
	w.log, w.list = warnings.Attach(zap.NewNop())
	w.list.StartSaving(fsys.OS, w.file, w.log)
	w.list.StopSaving(nil)
	old.StopSaving(nil)
}

// wantTimeline checks what `pando status` prints for the members.
func wantTimeline(t *testing.T, members []*witness, since string, patterns ...string) {
	t.Helper()
	from, err := audit.ParseSince(cmp.Or(since, briefSpan), time.Now())
	must.Succeed(t, err)
	var all audit.Warnings
	for i, m := range members {
		for _, e := range m.list.Since(from) {
			e.Member = fmt.Sprint("m", i)
			all.Recent = append(all.Recent, e)
		}
	}
	var out strings.Builder
	con := &console.Console{Out: bufio.NewWriter(&out)}
	printWarnings(con, audit.MergeWarnings(all), since)
	must.Succeed(t, con.Out.Flush())
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Fatalf("%q is missing:\n%s", pattern, &out)
		}
	}
}

func TestANoisyWeek(t *testing.T) {
	need.NoRaceDetector(t)
	t.Parallel()
	random := seeds.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		const step = 5 * time.Second
		members := []*witness{newWitness(t), newWitness(t), newWitness(t)}
		leader := members[0]
		noise := func(span time.Duration) {
			for range span / step {
				time.Sleep(step)
				leader.refuse("", "10.0.0.1")
				if random.IntN(40) == 0 {
					members[random.IntN(3)].refuse("", fmt.Sprintf("10.1.%d.%d", random.IntN(256), random.IntN(256)))
				}
				if random.IntN(40) == 0 {
					leader.expire(fmt.Sprint("/workers/", random.Int()))
				}
				if time.Now().Unix()%300 != 0 {
					continue
				}
				for _, m := range members {
					m.log.Warn("the TLS handshake failed", zap.String("address", fmt.Sprint("10.0.0.2:", random.IntN(65536))), logging.MarkClients)
				}
			}
		}
		noise(time.Duration(60+random.IntN(22*60)) * time.Minute)
		members[random.IntN(3)].crash()
		for i := range 12 + random.IntN(200) { // the log's limits are reached just before
			leader.refuse("", fmt.Sprint("10.2.0.", i))
			leader.expire(fmt.Sprint("/workers/", i))
		}
		leader.refuse("patroni", "10.0.0.1")
		leader.expire("/service/pg/leader")
		at := time.Now().Format(time.TimeOnly)
		rare := []string{
			at + ` +WARN +m\d +the previous run did not stop cleanly`,
			at + ` +WARN +m0 .*credentials  from=10.0.0.1 user=patroni `,
			at + ` +m0 +a key has expired  key=/service/pg/leader\n`,
			`key=/workers/.* further lines="not logged`,
		}
		for _, pause := range []time.Duration{0, 30 * time.Minute, 29 * time.Minute} {
			noise(pause)
			wantTimeline(t, members, "", append(rare, `over\):\n(.*\n){20}\.\.\. shortened from`)...)
		}
		noise(6 * 24 * time.Hour)
		leader.crash()
		wantTimeline(t, members, "168h", rare...)
	})
}

func TestTenThousandClients(t *testing.T) {
	need.NoRaceDetector(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newWitness(t)
		m.expire("/service/pg/leader")
		m.expire("/service/pg/members/a")
		for i := range 10_000 { // in ten minutes
			m.refuse(fmt.Sprint(i, strings.Repeat("x", 1000)), fmt.Sprintf("10.0.%d.%d", i/256, i%256))
			time.Sleep(60 * time.Millisecond)
		}
		entries, lines := m.list.Since(time.Time{}), 0
		for _, e := range entries {
			lines += e.Count
		}
		m.crash()
		file, err := os.Stat(m.file)
		must.Succeed(t, err)
		if len(entries) != 256 || lines != 2+10*100 || file.Size() > 256<<10 {
			t.Errorf("%d entries, %d lines in the log, %d bytes in the file", len(entries), lines, file.Size())
		}
		wantTimeline(t, []*witness{m}, "", "/pg/leader", "/pg/members/a", `from=\(several\) user=\(several\).* further lines`)
	})
}
