package offsite

import (
	"context"
	"math"
	"os"
	"slices"
	"testing"
	"time"

	"pando/config"
	"pando/test/harness/must"
)

const day = 24 * time.Hour

func TestRetentionOfTheSettings(t *testing.T) {
	for _, c := range []struct {
		parameters string
		every      time.Duration
		keep       int
		want       retention
	}{
		{"", time.Hour, 24, retention{day, 24, 24}},
		{"", time.Hour, 48, retention{2 * day, 48, 48}},
		{"", 60 * time.Millisecond, 24, retention{day, 24, 24}},
		{"", time.Hour, 0, retention{}},
		{"", day, math.MaxInt32, retention{math.MaxInt64 / day * day, math.MaxInt32, math.MaxInt32}},
		{"keep=30d", time.Hour, 2, retention{30 * day, 720, 0}},
		{"keep=10min", time.Hour, 0, retention{10 * time.Minute, 0, 0}},
		{"keep=0", time.Hour, 24, retention{}},
	} {
		l, err := parseURL("s3://bucket?" + c.parameters)
		must.Succeed(t, err)
		if got := retentionOf(l, config.Offsite{Every: c.every, Keep: c.keep}); got != c.want {
			t.Errorf("%+v: got %#v", c, got)
		}
	}
}

// planted is a chain of empty files.
type planted struct {
	age        time.Duration
	mark, with string // with is its object beside about.age; "" leaves the folder empty
	stays      bool
}

// plant makes the folders, oldest first, and returns those that have to stay.
func (r *rig) plant(chains ...planted) (staying []string) {
	for i, c := range chains {
		dir := r.path(chainName(uint64(i), time.Now().Add(-c.age), c.mark))
		must.Succeed(r.t, os.Mkdir(dir, 0o700))
		if c.with != "" {
			must.Succeed(r.t, os.WriteFile(dir+"/"+aboutName, nil, 0o600), os.WriteFile(dir+"/"+c.with, nil, 0o600))
		}
		if c.stays {
			staying = append(staying, dir)
		}
	}
	return staying
}

// Release 1.3.0 leaves the signs of life behind when it removes a chain. Such a folder is no backup, and
// has to go when it is old.
func TestSignsOfLifeWithoutTheirChain(t *testing.T) {
	r := newRig(t)
	r.leader.retention = retention{day, 1, 0}
	staying := r.plant(planted{2 * day, r.mark, "", false}, planted{2 * day, r.mark, baseName, true})
	leftover := r.files("*")[0]
	must.Succeed(t, os.WriteFile(leftover+"/alive-0000000001.age", nil, 0o600))

	timelines, err := r.bucket.Timelines(t.Context())
	must.Succeed(t, err)
	if len(timelines) != 1 || len(timelines[0].Chains) != 1 {
		t.Errorf("the timelines are %+v", timelines)
	}
	must.Succeed(t, r.leader.removeOld(t.Context()))
	if got := r.files("*"); !slices.Equal(got, staying) {
		t.Errorf("left are %v", got)
	}
}

func TestWhichChainsAreRemoved(t *testing.T) {
	const old, young, own, other = 2 * day, time.Hour, "MARK", "OTHER"
	for name, c := range map[string]struct {
		retention
		chains []planted
	}{
		"only old and surplus ones of the timeline": {retention{day, 2, 2}, []planted{
			{old, other, baseName, true}, {old, own, baseName, false}, {young, own, baseName, true},
			{old, own, baseName, true}, {old, own, logName(1), true}, {old, other, baseName, true},
			{old, own, baseName, true},
		}},
		"not the one that covers the oldest time": {retention{day, 1, 0}, []planted{
			{old, own, baseName, false}, {old, own, baseName, true}, {old, own, logName(1), true},
			{young, own, baseName, true}, {young, own, baseName, true},
		}},
		"not all after a jump of the clock": {retention{time.Minute, 3, 0}, []planted{
			{old, own, baseName, false}, {old, own, baseName, true}, {old, own, baseName, true},
			{0, own, baseName, true},
		}},
	} {
		r := newRig(t)
		r.leader.retention = c.retention
		want := r.plant(c.chains...)
		for _, r.differs = range []bool{true, false} {
			must.Succeed(t, r.leader.removeOld(t.Context()))
			if got := r.files("*"); slices.Equal(got, want) == r.differs {
				t.Errorf("%s; the data differs: %t. Left are %v", name, r.differs, got)
			}
		}
	}
}

// countingLists counts the requests for lists.
type countingLists struct {
	directory
	lists int
}

func (c *countingLists) list(ctx context.Context, folder, after string) ([]string, error) {
	c.lists++
	return c.directory.list(ctx, folder, after)
}

// A store with versions keeps the folders of removed chains.
func TestRemovedFoldersAreNotAllListedAgain(t *testing.T) {
	r := newRig(t)
	store := &countingLists{directory: r.directory}
	r.bucket.store = store
	removed := slices.Repeat([]planted{{2 * day, r.mark, "", true}}, 100)
	r.plant(append(removed, slices.Repeat([]planted{{2 * day, r.mark, baseName, true}}, 4)...)...)
	must.Succeed(t, r.leader.removeOld(t.Context()))
	if bases := r.files("*/" + baseName); len(bases) != 2 || store.lists > 15 {
		t.Errorf("%d lists have left %v", store.lists, bases)
	}
}
