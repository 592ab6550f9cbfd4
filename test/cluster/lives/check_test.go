//go:build long

package lives

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/keys"
)

// check reads every member by itself. No writer may run.
func (l *life) check() {
	for _, m := range l.voters() {
		l.checkKeys(m)
		l.checkAlarms(m)
		l.checkLog(m)
		l.await("the health of "+m.Name, m.healthy)
		for _, compare := range []func(*member) error{
			l.compareMembers, l.compareLeases, l.compareShares, l.compareCompaction, l.compareAccess, l.compareManaged,
		} {
			l.await(m.Name+" to agree with the model", func() error { return compare(m) })
		}
	}
	l.await("the members to agree with each other", l.compareDetails)
	l.checkIDs()
	if l.stage.program == beside {
		l.awaitWatches()
		l.company.odd.sent = nil
	}
	for _, w := range l.writers {
		w.checked = names(l.model.dirs[w.path].keys[:]...)
	}
}

// checkAlive fails the test if a process has ended by itself or a writer has found a fault.
func (l *life) checkAlive() {
	for _, m := range l.members {
		if !m.mayExitAt.IsZero() && time.Now().After(m.mayExitAt) {
			l.restartIfExited(m)
		} else if m.up && !m.Running() {
			log := m.Log()
			l.t.Fatalf("%s (%v) has exited: %v\n%s", m.Name, m.program, m.Wait(attempt), log[max(0, len(log)-3000):])
		}
	}
	if err := context.Cause(l.ctx); err != nil {
		l.t.Fatal(err)
	}
}

// checkKeys gives a member no second chance: its first linearizable answer has to be right.
func (l *life) checkKeys(m *member) {
	m.details = map[string]string{}
	for _, path := range directories {
		d := l.model.dirs[path]
		for a, got := range l.read(m, path) {
			if err := d.compare(a, got.keys); err != nil {
				l.t.Fatalf("%s (%v) differs from the model: %v", m.Name, m.program, err)
			}
			d.keys[a] = got.keys // with the versions of copies, which the next member must have too
			m.details[fmt.Sprint(a, " keys below ", path)] = fmt.Sprint(got.details)
		}
	}
}

// read lists a directory through both APIs.
func (l *life) read(m *member, path string) map[api]listing {
	found := map[api]listing{}
	for _, a := range apis {
		l.await(fmt.Sprintf("the %v keys of %s", a, m.Name), func() (err error) {
			found[a], err = m.list(a, path)
			return err
		})
	}
	return found
}

func (l *life) checkAlarms(m *member) {
	l.await("the alarms of "+m.Name, func() error {
		r, err := m.Alarm(l.ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
		for _, a := range r.GetAlarms() {
			err = fmt.Errorf("%s has alarms: %v", m.Name, r.Alarms)
			if !l.stage.harmless || a.Alarm != pb.AlarmType_NOSPACE {
				l.t.Fatal(err)
			}
			// On a tight disk, a copy of replaced data may take the room for a moment.
			// The alarm is then listed until this member accepts a put.
			_, refusal := m.KVClient.Put(l.ctx, &pb.PutRequest{Key: []byte("/room")})
			err = errors.Join(err, refusal)
		}
		return err
	})
}

// alarming matches the log lines of an alarm or a panic, even one that the member got over.
var alarming = regexp.MustCompile(`CORRUPT|panic|etcd members differ`)

func (l *life) checkLog(m *member) {
	if m.program == etcd || m.program == "1.0.0" {
		return
	}
	for line := range strings.Lines(m.Log()) {
		expected := l.stage.repairs && !l.stage.harmless && !strings.Contains(line, "panic:")
		if alarming.MatchString(line) && !expected {
			l.t.Fatalf("%s logged: %s", m.Name, line)
		}
	}
}

// awaitOwnComparison waits until each member has once more found its hashes equal to a majority's.
// Without that, the absence of alarms would prove nothing.
func (l *life) awaitOwnComparison() {
	if l.stage.program != current || l.stage.voters == 1 {
		return
	}
	agreed := regexp.MustCompile(`\npando_members_agreed_timestamp_seconds .*`)
	first := map[*member]string{}
	l.await("the members' own comparison", func() (pending error) {
		for _, m := range l.voters() {
			r, err := m.requestWith("", http.MethodGet, "/metrics", "")
			if err != nil {
				return err
			}
			line := string(agreed.Find(r.Body))
			if first[m] = cmp.Or(first[m], line); line == first[m] {
				pending = fmt.Errorf("%s stays at %q", m.Name, line)
			}
		}
		return pending
	})
}

func (m *member) healthy() error {
	_, err := m.requestWith("", http.MethodGet, "/health", "")
	return err
}

func (l *life) compareMembers(m *member) error {
	r, err := m.MemberList(l.ctx, &pb.MemberListRequest{})
	if err != nil {
		return err
	}
	var got, want []string
	for _, listed := range r.Members {
		got = append(got, fmt.Sprint(listed.Name, listed.PeerURLs))
		here := strings.Replace(listed.PeerURLs[0], ":2380", ":2379", 1)
		if l.stage.hosts && l.stage.managed && !slices.Equal(listed.ClientURLs, []string{here}) {
			return fmt.Errorf("%s has the client URLs %v, want %s", listed.Name, listed.ClientURLs, here)
		}
		if listed.IsLearner && !l.stage.managed && (l.learner == nil || listed.Name != l.learner.Name) {
			return fmt.Errorf("%s is a learner", listed.Name)
		}
	}
	for _, o := range l.members {
		name := o.Name
		if o.Host != nil {
			name = o.Host.Name
		}
		want = append(want, fmt.Sprint(name, []string{o.PeerURL}))
	}
	return sameSet("members", got, want)
}

func (l *life) compareLeases(m *member) error {
	r, err := m.LeaseLeases(l.ctx, &pb.LeaseLeasesRequest{})
	leases := slices.DeleteFunc(r.GetLeases(), func(s *pb.LeaseStatus) bool { return isOddLease(s.ID) })
	if err == nil && (len(leases) != 1 || leases[0].ID != l.model.lease) {
		return fmt.Errorf("the leases are %v, want %d", leases, l.model.lease)
	}
	return err
}

func (l *life) compareShares(m *member) error {
	if m.program == etcd {
		return nil
	}
	r, err := m.request(http.MethodGet, "/v2/shares", "")
	if err != nil {
		return err
	}
	var got, want struct{ Shares []string }
	if err := json.Unmarshal(r.Body, &got); err != nil {
		return err
	}
	if l.model.dirs[dirBoth].shared {
		want.Shares = []string{dirBoth}
	}
	return sameSet("shares", got.Shares, want.Shares)
}

// compareCompaction expects the history to begin exactly at the last compaction.
func (l *life) compareCompaction(m *member) error {
	if l.company != nil { // the outcome of an odd compaction may be in doubt
		r, _ := m.HashKV(l.ctx, &pb.HashKVRequest{})
		if at := r.GetCompactRevision(); at <= l.company.odd.mayCompact.Load() {
			l.model.compacted = max(l.model.compacted, at)
		}
	}
	request := &pb.RangeRequest{Key: []byte(dirV3), Revision: max(l.model.compacted, 1)}
	if _, err := m.Range(l.ctx, request); err != nil || request.Revision == 1 {
		return err
	}
	request.Revision--
	if _, err := m.Range(l.ctx, request); !errors.Is(err, rpctypes.ErrGRPCCompacted) {
		return fmt.Errorf("revision %d is compacted, but a read returns %v", request.Revision, err)
	}
	return nil
}

// compareAccess expects a stranger to be refused wherever passwords protect the keys.
func (l *life) compareAccess(m *member) error {
	for _, a := range apis {
		// 1.0.0 lets strangers into a share through the API without passwords.
		byOther := m.program == current && l.model.dirs[dirBoth].shared && l.model.protected[otherAPI(a)]
		if !l.model.protected[a] && !byOther {
			continue
		}
		if err := m.readAsStranger(a, dirBoth); !refused(err) {
			return fmt.Errorf("a stranger who reads %s through %v gets %v", dirBoth, a, err)
		}
	}
	return nil
}

func (m *member) readAsStranger(a api, path string) (err error) {
	if a == v2 {
		_, err = m.requestWith("", http.MethodGet, keys.Path(path, "recursive", "true"), "")
	} else {
		_, err = m.Range(m.ctx, below(path), anonymous)
	}
	return err
}

// refused reports whether a request was turned down for lack of rights.
func refused(err error) bool {
	return isAny(err, errUnauthorized, errForbidden, rpctypes.ErrGRPCUserEmpty) ||
		status.Code(err) == codes.PermissionDenied
}

// compareDetails compares the members in what the model does not know. They may differ for a moment,
// while one applies a start's entry or a compaction.
func (l *life) compareDetails() error {
	first := l.voters()[0]
	for _, m := range l.voters() {
		err := m.readCounters()
		if err == nil && l.company != nil {
			err = m.readOdd(l.stage.program != beside || l.company.checksRights)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		for _, what := range names(first.details, m.details) {
			if a, b := first.details[what], m.details[what]; a != b {
				return fmt.Errorf("%s: %s has %s, %s has %s", what, first.Name, a, m.Name, b)
			}
		}
	}
	return nil
}

func (m *member) readCounters() error {
	r, err := m.request(http.MethodGet, keys.Path(dirV2), "")
	if err != nil {
		return err
	}
	m.details["v2 index"] = r.Header.Get("X-Etcd-Index")
	hash, err := m.HashKV(m.ctx, &pb.HashKVRequest{})
	if err != nil {
		return err
	}
	m.details["v3 history"] = fmt.Sprintf("hash %x of revisions %d to %d",
		hash.Hash, hash.CompactRevision, hash.Header.Revision)
	return nil
}

func sameSet(what string, got, want []string) error {
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("the %s are %q, want %q", what, got, want)
	}
	return nil
}
