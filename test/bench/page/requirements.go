package page

import (
	"fmt"
	"strings"

	"pando/test/bench/record"
)

// bound is what a figure is held to; one of its fields is set, or none: then it is not.
type bound struct {
	share float64 // of etcd's figure, in the same round
	most  float64
	// lastRelease: the figure is no worse than that of the last release, by the verdicts of release.go.
	lastRelease bool
}

// requirement is a row with its bounds.
type requirement struct {
	row
	etcd        string // that a share is of
	floor, goal bound
}

func shareOf(etcd, measure, value string, floor, goal float64) requirement {
	return requirement{rowOf(measure, value), etcd, bound{share: floor}, bound{share: goal}}
}

// keptUp is shareOf for a row whose floor three releases have missed. Its goal stays.
func keptUp(etcd, measure, value string, goal float64) requirement {
	return requirement{rowOf(measure, value), etcd, bound{lastRelease: true}, bound{share: goal}}
}

func atMost(r row, floor, goal float64) requirement {
	return requirement{r, "", bound{most: floor}, bound{most: goal}}
}

// requirements are what Pando is built for.
var requirements = []requirement{
	// These five rows have no goal, because a Go program without Raft and keys needs 0.63 to 0.77 of etcd's time.
	shareOf(record.Etcd34, "quiet", "curl-get-p50-us", 1, 0),
	shareOf(record.Etcd34, "quiet", "curl-swap-p50-us", 1, 0),
	shareOf(record.Etcd34, "quiet", "poll-p50-us", 1, 0),
	shareOf(record.Etcd34, "quiet", "v3-watch-p50-us", 1, 0),
	shareOf(record.Etcd34, "quiet", "lock-p50-us", 1, 0),
	shareOf(record.Etcd34, "quiet", "value-p50-us", 0.70, 0.60),
	shareOf(record.Etcd34, "quiet", "directory-p50-us", 0.70, 0.60),
	shareOf(record.Etcd34, "three-put", "cpu-us", 0.40, 0.22),
	shareOf(record.Etcd34, "mixed", "cpu-us", 0.42, 0.22),
	shareOf(record.Etcd34, "get", "cpu-us", 0.37, 0.20),
	keptUp(record.Etcd34, "put", "cpu-us", 0.22),
	shareOf(record.Etcd34, "wear", "large-device-bytes", 1.15, 1),
	shareOf(record.Etcd34, "wear", "huge-device-bytes", 1.15, 1),
	shareOf(record.Etcd34, "keys", "restart-us", 0.20, 0.10),
	keptUp(record.Etcd37, "v3", "put-cpu-us", 0.50),
	shareOf(record.Etcd37, "v3-ports", "put-cpu-us", 0.80, 0.50),
	keptUp(record.Etcd34, "v3", "put-cpu-us", 0.50),
	shareOf(record.Etcd37, "v3", "renew-cpu-us", 1.05, 0.50),
	shareOf(record.Etcd34, "v3-large", "restarted-bytes", 1, 0.70),
	shareOf(record.Etcd37, "v3-compaction", "max-us", 1, 0.50),
	shareOf(record.Etcd37, "v3-tls", "put-cpu-us", 0.42, 0.25),
	shareOf(record.Etcd37, "v3-large", "restarted-page-cpu-us", 0.32, 0.15),
	shareOf(record.Etcd37, "v3-large", "page-cpu-us", 0.25, 0),
	shareOf(record.Etcd37, "v3-large", "count-cpu-us", 0.05, 0),
	shareOf(record.Etcd37, "v3-tls", "get-cpu-us", 0.30, 0.15),
	shareOf(record.Etcd37, "v3-three", "put-cpu-us", 0.65, 0.40),
	shareOf(record.Etcd34, "qget", "cpu-us", 1/3.8, 0.20),
	shareOf(record.Etcd34, "tls", "get-cpu-us", 0.52, 0.35),
	shareOf(record.Etcd34, "tls", "put-cpu-us", 0.55, 0.35),
	shareOf(record.Etcd34, "watch-write", "last-us", 0.55, 0.33),
	shareOf(record.Etcd34, "three-put-one", "p50-us", 0.90, 0.50),
	shareOf(record.Etcd34, "put-one", "p50-us", 1, 0.60),
	shareOf(record.Etcd34, "tail", "large-p99-us", 1, 0.50),
	shareOf(record.Etcd34, "tail", "large-p999-us", 1, 0.50),
	shareOf(record.Etcd34, "tail", "small-p99-us", 1, 0.50),
	shareOf(record.Etcd34, "tail", "small-p999-us", 1, 0.50),
	shareOf(record.Etcd34, "three-tail", "large-p99-us", 1, 0.50),
	shareOf(record.Etcd34, "three-tail", "large-p999-us", 1, 0.50),
	shareOf(record.Etcd34, "three-tail", "small-p99-us", 1, 0.50),
	shareOf(record.Etcd34, "three-tail", "small-p999-us", 1, 0.50),
	shareOf(record.Etcd34, "distance", "leader-30-p50-us", 1, 0),
	shareOf(record.Etcd34, "distance", "follower-30-p50-us", 1, 0),
	shareOf(record.Etcd34, "distance", "v3-follower-30-p50-us", 1, 0),
	shareOf(record.Etcd34, "distance", "leader-100-p50-us", 1, 0),
	shareOf(record.Etcd34, "distance", "follower-100-p50-us", 1, 0),
	shareOf(record.Etcd34, "neighbours", "password-put-p50-us", 0.20, 0),
	shareOf(record.Etcd34, "neighbours", "password-login-p50-us", 0.20, 0),
	shareOf(record.Etcd34, "neighbours", "streams-event-p50-us", 0.50, 0),
	atMost(rowOf("keys", "key-bytes"), 900, 400),
	atMost(rowOf("keys", "p99-us"), 60_000, 15_000),
	atMost(rowOf("keys", "beside-reader-max-us"), 100_000, 10_000),
	atMost(row{"restart with {n} v2 keys, per key", "keys", "restart-key-us"}, 3, 1),
	atMost(rowOf("watch-memory", "watcher-bytes"), 14_000, 5_000),
	atMost(rowOf("idle", "cpu-percent"), 0.5, 0.2),
	atMost(row{"CPU of repeated GETs of one key: {n} keys stored versus {few}", "keys", "one-key-get-ratio"}, 1.3, 0),
	atMost(row{"CPU of repeated PUTs of one key: {n} keys stored versus {few}", "keys", "one-key-put-ratio"}, 1.3, 0),
	atMost(row{"CPU of GETs of random keys: {n} keys stored versus {few}", "keys", "all-keys-get-ratio"}, 1.3, 0),
	atMost(row{"CPU of PUTs of random keys: {n} keys stored versus {few}", "keys", "all-keys-put-ratio"}, 1.3, 0),
	atMost(row{"CPU of a GET: {n} watchers on other keys versus no watchers", "crowd", "crowd-get-ratio"}, 1.3, 0),
	atMost(row{"CPU of a PUT: {n} watchers on other keys versus no watchers", "crowd", "crowd-put-ratio"}, 1.3, 0),
}

// Requirements is the table of what has to hold. It has the ratios, and other tables have the figures.
func (v *view) Requirements() string { return v.targets(requirements) }

func (v *view) targets(rows []requirement) string {
	t := newTable("figure", "etcd", "ratio", "floor", "goal", "reached")
	for _, q := range rows {
		f, share := v.figure(q.measure, q.value), ""
		if q.etcd != "" {
			share = number.spread(v.Ratio(record.Pando, q.etcd, f))
		} else if strings.HasSuffix(q.value, "-ratio") {
			share = times.spread(v.Spread(record.Pando, f))
		}
		t.add(v.title(q.row), strings.TrimPrefix(q.etcd, "etcd "), share, q.text(q.floor), q.text(q.goal), v.reached(q, f))
	}
	return t.String()
}

// numbers puts in the largest ({n}) and the least ({few}) number that a measure went through.
func (v *view) numbers(text, measure string) string {
	ats := v.Ats(measure)
	if len(ats) == 0 {
		return strings.NewReplacer("{n}", "many", "{few}", "few").Replace(text)
	}
	n, few := number.short(float64(ats[len(ats)-1])), number.short(float64(ats[0]))
	return strings.NewReplacer("{n}", n, "{few}", few).Replace(text)
}

// text is how a bound stands in the table.
func (q requirement) text(b bound) string {
	switch {
	case b.share > 0:
		return fmt.Sprintf("%.2f", b.share)
	case b.most > 0:
		return q.unit().short(b.most)
	case b.lastRelease:
		return "the last release"
	}
	return ""
}

// reached is which of the bounds Pando's median is within.
func (v *view) reached(q requirement, f record.Figure) string {
	floor, known := v.within(q.floor, q.etcd, f)
	goal, hasGoal := v.within(q.goal, q.etcd, f)
	switch {
	case !known:
		return "–"
	case hasGoal && goal:
		return "goal"
	case floor && q.goal == bound{}:
		return "yes"
	case floor:
		return "floor"
	}
	return "**no**"
}

// within reports whether Pando's median is within a bound; known is false if there is no bound or no figure.
func (v *view) within(b bound, etcd string, f record.Figure) (is, known bool) {
	switch {
	case b.share > 0:
		r := v.Ratio(record.Pando, etcd, f)
		return r.Median <= b.share, r.Rounds > 0
	case b.most > 0:
		s := v.Spread(record.Pando, f)
		return s.Median <= b.most, s.Rounds > 0
	case b.lastRelease && len(v.releases()) > 0:
		r := v.Ratio(record.Pando, v.releases()[0], f)
		return verdict(r) == "", r.Rounds > 0
	}
	return false, false
}

// figure is at the largest number that a measure went through.
func (v *view) figure(measure, value string) record.Figure {
	f := record.Figure{Measure: measure, Value: value}
	if ats := v.Ats(measure); len(ats) > 0 {
		f.At = ats[len(ats)-1]
	}
	return f
}
