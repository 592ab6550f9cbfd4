package audit

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"pando/internal/host/fsys"
	"pando/test/harness/must"
)

// questions counts the questions that a member gets from now on.
func (n *node) questions() *int {
	count, serve := new(int), n.serve
	n.serve = func(ctx context.Context, question []byte) (int, []byte) {
		*count++
		return serve(ctx, question)
	}
	return count
}

// longKey has records that fill more than a page, although they are fewer than a hundred.
var longKey = "/long/" + strings.Repeat("k", 500)

func TestLatestIsTheEndOfTheHistory(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for i := range 20_000 {
		switch {
		case i%5000 == 0:
			other.apply(set("/quiet"))
		case i%250 == 0:
			other.apply(set(longKey))
		case i < 15_000:
			other.apply(set(fmt.Sprint("/was-busy/", strings.Repeat("k", 40), i)))
		default:
			other.apply(set(fmt.Sprint("/busy/", i)))
		}
	}
	var wide []Record
	for i := range 3000 {
		wide = append(wide, set(fmt.Sprint("/wide/", i)))
	}
	other.apply(wide...)
	asked := other.questions()
	for dir, mostQuestions := range map[string]int{"/busy": 4, "/was-busy": 35, "/quiet": 1, "/none": 1, "/long": 10, "/wide": 25} {
		query := Query{Keys: KeyV2, Key: dir, Recursive: true}
		all, _ := asker.history(query)
		*asked = 0
		latest, err := asker.cluster.Latest(t.Context(), query, 100)
		must.Succeed(t, err)
		older := max(0, len(all)-100)
		if !reflect.DeepEqual(latest.Lines, all[older:]) || len(latest.Gaps) > 0 {
			t.Errorf("%s: %d records with the gaps %v, want the last 100 of %d without gaps", dir, len(latest.Lines), latest.Gaps, len(all))
		}
		if latest.Omitted > older || latest.Omitted < min(1, older) {
			t.Errorf("%s: %d records are omitted, want %d to %d", dir, latest.Omitted, min(1, older), older)
		}
		if *asked > mostQuestions {
			t.Errorf("%s: the other member was asked %d times, want at most %d", dir, *asked, mostQuestions)
		}
	}
}

func TestRefusalsOfAMemberThatIgnoresTheKindTakeNoPlace(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, old := g.members[0], g.members[1]
	serve := old.serve
	old.serve = func(ctx context.Context, question []byte) (int, []byte) {
		return serve(ctx, []byte(strings.Replace(string(question), `"refused"`, `"unknown"`, 1)))
	}
	old.apply(set("/k"))
	old.log.Refused(set("/k"), ann)
	old.apply(set("/other"))
	latest, err := asker.cluster.Latest(t.Context(), Query{Keys: KeyV2, Key: "/k", Refused: new(false)}, 1)
	if err != nil || len(latest.Lines) != 1 || latest.Lines[0].Action != "set" || latest.Omitted != 0 {
		t.Errorf("%+v, %v", latest, err)
	}
}

func TestLatestReportsEachGapOnce(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for range 80 {
		other.apply(set(longKey))
	}
	for range 2 * firstWindow {
		asker.apply(set("/busy"))
	}
	other.stop()
	query := Query{Keys: KeyV2, Key: longKey}
	_, want := asker.history(query)
	latest, err := asker.cluster.Latest(t.Context(), query, 100)
	must.Succeed(t, err)
	if len(latest.Gaps) != 1 || latest.Gaps[0].Message+"\n" != want {
		t.Errorf("the gaps are %v, want %q", latest.Gaps, want)
	}
}

// A window that had too many records has none once the only member with these records has stopped.
func TestLatestEndsIfAMemberStopsDuringTheSearch(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for range 4 * firstWindow {
		g.entry++
		other.record(other, g.entry, set("/refused"))
		asker.record(other, g.entry)
	}
	for range firstWindow {
		asker.apply(set("/busy"))
	}
	query := Query{Keys: KeyV2, Key: "/refused"}
	asked := other.questions()
	_, err := asker.cluster.Latest(t.Context(), query, 10)
	must.Succeed(t, err)
	questions, serve := *asked, other.serve
	for answered := range questions {
		*asked = 0
		other.serve = func(ctx context.Context, question []byte) (int, []byte) {
			if *asked == answered {
				return http.StatusServiceUnavailable, nil
			}
			return serve(ctx, question)
		}
		latest, err := asker.cluster.Latest(t.Context(), query, 10)
		must.Succeed(t, err)
		if len(latest.Gaps) != 1 || latest.Gaps[0].Member != "m2" {
			t.Errorf("after %d responses the gaps are %v, want one about m2", answered, latest.Gaps)
		}
	}
}

func TestLatestWaitsForAMemberThatLags(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for range 2 * firstWindow {
		asker.apply(set(longKey))
	}
	g.entry++
	asker.record(other, g.entry, set("/k"))
	// The member has applied the entry only if it was asked for a page for which it waits.
	serve := other.serve
	other.serve = func(ctx context.Context, question []byte) (int, []byte) {
		if strings.Contains(string(question), `"after":{"e":0,`) {
			other.record(other, g.entry, set("/k"))
		}
		return serve(ctx, question)
	}
	latest, err := asker.cluster.Latest(t.Context(), allV2, 1)
	must.Succeed(t, err)
	if latest.Lines[0].User != "ann" {
		t.Errorf("the last record is %+v, want it to name ann", latest.Lines[0])
	}
}

// countedReads is a disk that counts the bytes that are read from its files.
type countedReads struct {
	fsys.FS
	bytes atomic.Int64
}

type countedFile struct {
	fsys.File
	bytes *atomic.Int64
}

func (c *countedReads) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f, err := c.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return countedFile{f, &c.bytes}, nil
}

func (f countedFile) Read(p []byte) (int, error) {
	f.bytes.Add(int64(len(p)))
	return f.File.Read(p)
}

func (f countedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.bytes.Add(int64(len(p)))
	return f.File.ReadAt(p, offset)
}

func TestASearchDoesNotReadTheFilesAgainAndAgain(t *testing.T) {
	disk := &countedReads{FS: fsys.OS}
	m := newGroup(t, 1, Options{Size: 64 << 20, FS: disk}).members[0]
	busy := set(longKey)
	for i := range 20 * firstWindow {
		m.apply(busy)
		if i%firstWindow == 0 {
			m.apply(set("/quiet"))
			m.settle()
		}
	}
	m.settle()
	_, size := m.files()
	quiet := Query{Keys: KeyV2, Key: "/quiet"}
	want, _ := m.history(quiet)
	once := disk.bytes.Swap(0)

	latest, err := m.cluster.Latest(t.Context(), quiet, 100)
	must.Succeed(t, err)
	if !reflect.DeepEqual(latest.Lines, want) || len(want) != 20 || len(latest.Gaps) > 0 {
		t.Errorf("got %d of %d records with the gaps %v, want all 20 without gaps", len(latest.Lines), len(want), latest.Gaps)
	}
	if read := disk.bytes.Swap(0); read > once+once/10 {
		t.Errorf("the last records of a quiet key read %d bytes, want about the %d of its whole history", read, once)
	}

	if all, gaps := m.history(allV2); len(all) != int(m.entry) || gaps != "" {
		t.Errorf("got %d records with the gaps %q, want %d without gaps", len(all), gaps, m.entry)
	}
	if read := disk.bytes.Load(); read > 8*size {
		t.Errorf("all records read %d bytes, want at most 8 times the files' %d", read, size)
	}
}
