package warnings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
)

func TestEachClientHasItsOwnFewEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, list := Attach(zap.NewNop())
		log = log.With(logging.MarkClients)
		log.Warn("refused", zap.String("user", "patroni"), zap.String("from", "a"))
		log.Warn("refused", zap.String("user", "cron"), zap.String("from", "a"))
		log.Warn("refused", zap.String("user", "cron"), zap.String("from", "b"))
		for port := range 300 {
			log.Warn("handshake", zap.String("address", fmt.Sprint("[::1]:", port)))
			time.Sleep(5 * time.Minute)
		}
		log.Warn("refused", zap.String("user", "cron"), zap.String("from", "b"))
		want(t, list, "1 refused user=patroni from=a", "1 refused user=cron from=a", "1 refused user=cron from=b",
			"298 handshake address=[::1]:297", "1 handshake address=[::1]:298", "1 handshake address=[::1]:299",
			"1 refused user=cron from=b")
	})
}

func TestAMergedEntryHasOnlyWhatIsTrueOfAllItsLines(t *testing.T) {
	for _, c := range []struct{ level, a, b, want string }{
		{"warn", "from=a path=/x method=GET", "from=b path=/y method=GET", "from=(several) method=GET"},
		{"warn", "remote=a took=7s", "remote=b took=900ms", "remote=(several) took=7s"},
		{"warn", "from=a:1", `from=a:2 user="x from=b"`, "user=(several) from=a"},
		{"warn", "from=(several) path=/x", "from=(several) path=/y", "from=(several)"},
		{"warn", "from=a" + limitNote, "from=a others not logged=5", "from=a others not logged=5" + limitNote},
		{"info", "key=/w/a/1" + limitNote, "key=/w/a/12", "key=/w/a/*" + limitNote},
		{"info", "key=/w/a/*" + limitNote, "key=/w/b" + limitNote, "key=/w/*" + limitNote},
		{"info", `keys="[w/1 w/2]" lease=1`, "keys=[w/3] lease=2", "keys=w/*"},
	} {
		a, b := Entry{Level: c.level, Clients: true, Details: c.a}, Entry{Level: c.level, Clients: true, Details: c.b}
		a.classify()
		b.classify()
		a.absorb(&b)
		if a.Details != c.want {
			t.Errorf("%s and %s became %s, want %s", c.a, c.b, a.Details, c.want)
		}
	}
}

func TestACrashOutlastsOtherNewsOfMembersForAMonth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, list := Attach(zap.NewNop())
		log.Warn("crash")
		for hour := range 30 * 24 / 2 {
			time.Sleep(2 * time.Hour)
			log.Info("this member is the leader", logging.MarkRoutine)
			log.Warn(fmt.Sprintf("b has been away for %d minutes", 120*hour))
		}
		if all := list.Since(time.Time{}); len(all) != perKind || Brief(all)[0].Message != "crash" {
			t.Errorf("%d entries, in brief %v", len(all), Brief(all))
		}
		time.Sleep(time.Hour)
		log.Warn("new")
		if list.Since(time.Time{})[0].Message == "crash" {
			t.Error("a stale entry keeps its room")
		}
	})
}

// story logs a line a second, such as "a! a warning" or "a: a routine event", and returns the timeline.
func story(t *testing.T, lines ...string) (timeline []Entry) {
	synctest.Test(t, func(*testing.T) {
		lists := map[string]*List{"a": {}, "b": {}, "c": {}}
		for _, line := range lines {
			time.Sleep(time.Second)
			if list := lists[line[:1]]; line[1] == '!' {
				list.record(zap.WarnLevel, line[3:])
			} else {
				list.record(zap.InfoLevel, line[3:], logging.MarkRoutine)
			}
		}
		for name, list := range lists {
			for _, e := range list.Since(time.Time{}) {
				e.Member = name
				timeline = append(timeline, e)
			}
		}
	})
	Sort(timeline)
	return Lines(timeline)
}

func TestTimeline(t *testing.T) {
	const stop, start = "shutting down...", "starting Pando"
	restart := []string{"a: " + stop, "b: a has stopped", "c: a has stopped", "a: " + start, "b: a is back", "c: a is back"}
	for want, lines := range map[string][]string{
		"a " + stop + "; a " + start:                                restart,
		"a " + stop + "; a " + start + "; b " + stop:                {"a: " + stop, "a: " + start, "b: " + stop},
		"a " + stop + "; b " + stop + "; c no quorum":               {"a: " + stop, "b: " + stop, "c! no quorum"},
		"b,c a has stopped":                                         restart[1:3],
		"b,c a is gone; a " + start + "; b,c a is back":             append([]string{"b! a is gone", "c! a is gone"}, restart[3:]...),
		"a " + stop + "; a " + start + "; b a is lost; b a is back": slices.Concat(restart, []string{"b! a is lost", "b: a is back"}),
		"c leads; a leads":                                          {"a: leads", "c: leads", "a: leads"},
		"b a is back; b a is gone":                                  {"b! a is gone", "b: a is back", "b! a is gone"},
	} {
		var got []string
		for _, e := range story(t, lines...) {
			got = append(got, e.Member+" "+e.Message)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
	if brief := Brief(story(t, restart...)); len(brief) > 0 {
		t.Errorf("a clean restart is worth a list: %v", brief)
	}
}

func TestBriefHasRoomForEachKind(t *testing.T) {
	lines := []Entry{{Message: "stop", Routine: true}, {Message: "refusal", Clients: true}}
	for i := range 50 {
		lines = append(lines, Entry{Message: fmt.Sprint("trouble", i)})
	}
	brief := Brief(lines)
	if len(brief) != 20 || brief[0].Message != "stop" || brief[1].Message != "refusal" || brief[19].Message != "trouble49" {
		t.Errorf("the lines are %v", brief)
	}
}

func TestBriefExplainsAMemberThatIsStillStopped(t *testing.T) {
	stop := Entry{Member: "a", Message: "c has stopped", Routine: true}
	for _, c := range []struct {
		member, next string
		lines        int
	}{
		{"a", "b is back", 2},
		{"a", "c is back", 0},
		{"c", "starting Pando", 0},
	} {
		got := Brief([]Entry{stop, {Member: c.member, Message: c.next, Routine: true}})
		if len(got) != c.lines {
			t.Errorf("after %q: %v, want %d lines", c.next, got, c.lines)
		}
	}
}
