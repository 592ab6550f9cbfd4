package offsite

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/internal/backup"
	"pando/test/harness/bucket"
	"pando/test/harness/must"
)

// The log continues during a slow base, and a base whose request has failed may still arrive.
func TestLateBaseHasAllOfItsPredecessor(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	var arrive func() error
	r.aroundPut = func(name string, put func() error) error {
		if name == aboutName {
			r.upload()
		}
		if name != baseName {
			return put()
		}
		r.upload()
		r.expectAll()
		arrive = put
		return errors.New("timeout")
	}
	var d draft
	defer d.discard()
	_, err := r.leader.begin(t.Context(), &d)
	expectError(t, err, "timeout")
	r.upload()
	must.Succeed(t, arrive())
	r.expectAll()
	must.Return(t)(r.leader.begin(t.Context(), &d))
	must.Succeed(t, os.RemoveAll(r.files("*")[0]))
	r.upload()
	r.expectAll()
}

func TestNoChainOnDoubt(t *testing.T) {
	for message, doubt := range map[string]func(*rig){
		"differs":       func(r *rig) { r.differs = true },
		"damaged":       func(r *rig) { r.damaged = true },
		"founding mark": func(r *rig) { r.mark = "" },
		"no quorum": func(r *rig) { // its successor may not have seen the chain, and take the same number
			r.aroundPut = func(_ string, put func() error) error {
				r.deposed = true
				return put()
			}
		},
	} {
		r := newRig(t)
		doubt(r)
		expectError(t, r.begin(), message)
		if bases := r.files("*/" + baseName); bases != nil {
			t.Errorf("%s: there is %v", message, bases)
		}
	}
}

func TestNeverSilentlyOlder(t *testing.T) {
	r := newRig(t)
	for range 2 {
		must.Succeed(t, r.begin())
		r.upload()
		r.upload()
	}
	older, newer := r.files("000001-*/*"), r.files("000002-*/*")
	keysBefore := []int64{3, 3, 3, 4} // about, base and two logs
	for i, file := range newer {
		whole := must.Read(t, file)
		for message, content := range map[string][]byte{
			"missing": nil, "damaged": whole[:len(whole)-1], "misplaced": must.Read(t, older[i]),
		} {
			must.Succeed(t, os.WriteFile(file, content, 0o600))
			if content == nil {
				must.Succeed(t, os.Remove(file))
			}
			var at time.Time
			if content == nil && i == len(newer)-1 { // only a time shows that the last object is gone
				at, message = r.leader.current.last.Time.time(), "no chain covers"
			}
			_, err := r.keysAt(at)
			expectError(t, err, message)
			_, named, _ := strings.Cut(err.Error(), "time that works is ")
			at, err = time.Parse(time.RFC3339, named)
			must.Succeed(t, err)
			if got, err := r.keysAt(at); got != keysBefore[i] {
				t.Errorf("%s is %s: the nearest time has %d keys: %v", file, message, got, err)
			}
		}
		must.Succeed(t, os.WriteFile(file, whole, 0o600))
	}
	for _, file := range older {
		must.Succeed(t, os.Remove(file))
		r.expectAll()
	}
}

func TestSignsOfLife(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	afterBase := r.idle()
	r.upload()
	afterLog := r.idle()
	for at, want := range map[time.Time]int64{afterBase: 1, afterLog: 2} {
		if got, err := r.keysAt(at); got != want {
			t.Errorf("%d keys instead of %d: %v", got, want, err)
		}
	}
	_, err := r.keysAt(time.Now())
	expectError(t, err, "no chain covers")

	log, signs := r.files("*/log-*")[0], r.files("*/alive-*")
	must.Succeed(t, os.Rename(log, log+".away"))
	for _, at := range []time.Time{{}, afterLog} {
		_, err = r.keysAt(at)
		expectError(t, err, "missing")
	}
	must.Succeed(t, os.Rename(log+".away", log), os.Truncate(signs[len(signs)-1], 10))
	r.expectAll()
	_, err = r.keysAt(afterLog)
	expectError(t, err, "no chain covers")
}

func TestSignsOfLifeDuringTheFirstBase(t *testing.T) {
	r := newRig(t)
	r.aroundPut = func(name string, put func() error) error {
		if name == baseName {
			_, err := r.leader.round(t.Context())
			expectError(t, err, "no chain has its base")
		}
		return put()
	}
	must.Succeed(t, r.begin())
	if signs := r.files("*/alive-*"); len(signs) != 1 {
		t.Errorf("the signs of life are %v", signs)
	}
	r.expectAll()
}

func TestAnotherClusterIsOutrankedOnce(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	for i, due := range []int{1, 0} {
		must.Succeed(t, os.Mkdir(r.path(chainName(uint64(10*i+10), time.Now(), "OTHER")), 0o700))
		r.idle()
		if len(r.leader.chainDue) != due {
			t.Fatalf("after the other's chain %d, %d chains are due", i+1, len(r.leader.chainDue))
		}
		must.Succeed(t, r.begin())
	}
	if got := r.leader.Status().Failures[stepConflict]; got != 2 {
		t.Errorf("%d conflicts", got)
	}
}

// failingOnce is a store that refuses one request, after it has served some.
type failingOnce struct {
	directory
	left int
}

func (f *failingOnce) count() error {
	f.left--
	if f.left == -1 {
		return &storeError{errors.New("refused once"), true}
	}
	return nil
}

func (f *failingOnce) list(ctx context.Context, folder, after string) ([]string, error) {
	if err := f.count(); err != nil {
		return nil, err
	}
	return f.directory.list(ctx, folder, after)
}

func (f *failingOnce) get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := f.count(); err != nil {
		return nil, err
	}
	return f.directory.get(ctx, name)
}

func TestTheOperatorsBumpAddsToTheJump(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	state, err := r.bucket.Fetch(t.Context(), time.Time{}, t.TempDir())
	must.Succeed(t, err)
	state.hasV3 = true
	for _, asked := range []backup.Restore{{}, {Bump: 5}, {BumpRevision: 7}, {Bump: 5, BumpRevision: 7}} {
		got := asked
		must.Succeed(t, state.addJump(t.Context(), &got))
		if got.Bump != indexJump+asked.Bump || got.BumpRevision != revisionJump+cmp.Or(asked.BumpRevision, asked.Bump) {
			t.Errorf("%+v becomes %+v", asked, got)
		}
	}
}

// A failed request is not taken for a chain that is absent or damaged.
func TestEachFailedRequestEndsTheRestore(t *testing.T) {
	r := newRig(t)
	for range 3 {
		must.Succeed(t, r.begin())
		r.upload()
		r.idle()
	}
	for _, at := range []time.Time{{}, r.leader.current.last.Time.time()} {
		for served := 0; ; served++ {
			store := &failingOnce{r.directory, served}
			r.bucket.store = store
			_, err := r.bucket.Restore(t.Context(), at, backup.Restore{DataDir: t.TempDir()})
			if store.left >= 0 {
				must.Succeed(t, err)
				break
			}
			expectError(t, err, "refused once")
		}
	}
}

func TestReplayIsChecked(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	r.write()
	all := r.leader.points.all
	all[len(all)-1].Revision++
	must.Return(t)(r.leader.round(t.Context()))
	_, err := r.keysAt(time.Time{})
	expectError(t, err, "but the leader had")
}

func TestLaterFormat(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	name := r.leader.current.name + "/" + aboutName
	must.Succeed(t, writeFile(r.path(name), func(file io.Writer) error {
		return r.bucket.encode(file, name, func(w io.Writer) error {
			_, err := io.WriteString(w, `{"members":"of another type","format":2}`)
			return err
		})
	}))
	_, err := r.keysAt(time.Time{})
	expectError(t, err, "later format")
}

func TestNewKeyBeginsAChain(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	file, fresh := r.bucket.keyFile, must.Read(t, bucket.NewKey(t))
	must.Succeed(t, os.WriteFile(file, slices.Concat(fresh, must.Read(t, file)), 0o600))
	r.upload()
	r.expectAll()
	if len(r.leader.chainDue) == 0 {
		t.Fatal("no chain is due")
	}
	must.Succeed(t, r.begin(), os.WriteFile(file, fresh, 0o600))
	r.upload()
	r.expectAll()
}
