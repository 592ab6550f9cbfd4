package offsite

import (
	"encoding/json"
	"io"
	"os"
	"testing"
	"time"

	"pando/test/harness/must"
)

// addChain writes a chain that has the base of the rig's first chain, and covers an hour.
func (r *rig) addChain(first *State, number int, mark string, named, from time.Time) string {
	name, a := chainName(uint64(number), named, mark), *first.about
	a.Last.Time, a.Until = micros(from.UnixMicro()), micros(from.Add(time.Hour).UnixMicro())
	head, err := json.Marshal(a)
	must.Succeed(r.t, err, os.Mkdir(r.path(name), 0o700))
	for object, content := range map[string][]byte{aboutName: head, baseName: must.Read(r.t, first.File)} {
		must.Succeed(r.t, writeFile(r.path(name+"/"+object), func(file io.Writer) error {
			return r.bucket.encode(file, name+"/"+object, func(w io.Writer) error {
				_, err := w.Write(content)
				return err
			})
		}))
	}
	return name
}

func TestATimeNeedsOnlyTheChainsAroundIt(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	first, err := r.bucket.Fetch(t.Context(), time.Time{}, t.TempDir())
	must.Succeed(t, err)
	must.Succeed(t, os.RemoveAll(r.path(first.Chain)))
	hour := func(n int) time.Time { return time.Date(2020, 1, 1, n, 0, 0, 0, time.UTC) }
	fetch := func(n int) (*State, error) {
		return r.bucket.Fetch(t.Context(), hour(n).Add(time.Minute), t.TempDir())
	}
	var names []string
	for i := range 20 {
		names = append(names, r.addChain(first, 10+i, "OLD", hour(i), hour(i)))
	}
	r.bucket.store = &failingOnce{r.directory, 8} // the list, one base, and two requests for each of three chains
	if state, err := fetch(5); err != nil || state.Chain != names[5] {
		t.Fatalf("got %v, %v", state, err)
	}

	r.bucket.store = r.directory
	misnamed := r.addChain(first, 2, "OLD", hour(-1), hour(30))
	if state, err := fetch(30); err != nil || state.Chain != misnamed {
		t.Errorf("a chain whose name misleads: %v, %v", state, err)
	}
	_, err = fetch(25)
	expectError(t, err, "2020-01-01T20:00:00Z and 2020-01-02T06:00:00Z")

	r.addChain(first, 3, "IDLE", hour(6), hour(5))
	r.addChain(first, 4, "UNFINISHED", hour(7), hour(7))
	must.Succeed(t, os.Mkdir(r.path(chainName(5, hour(7), "UNFINISHED")), 0o700))
	r.addChain(first, 6, "CLOCK", hour(9), hour(9))
	r.addChain(first, 7, "CLOCK", hour(-9), hour(-9))
	for _, n := range []int{5, 7, 9} {
		_, err = fetch(n)
		expectError(t, err, "two timelines")
	}
}
