package v3db

import (
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestClocksMatterOnlyToAMemberThatHasLagged(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		lag, stamped time.Duration
		valid        bool
	}{{0, day, true}, {0, -day, true}, {day, 0, true}, {day, 2 * time.Hour, false}, {2 * time.Hour, day, false}} {
		l := lifetimes{ttl: time.Hour, current: time.Now().Add(-c.lag), used: map[string]time.Time{"old": time.Now().Add(-day)}}
		l.begin("secret", &pb.RequestHeader{AuthRevision: uint64(time.Now().Add(-c.stamped).UnixMilli())}, false)
		if l.renew("secret") != c.valid || len(l.used) != 1 {
			t.Errorf("%+v: %v", c, l.used)
		}
	}
}

func TestStartingMemberGoesByTheClocks(t *testing.T) {
	for age, valid := range map[time.Duration]bool{time.Minute: true, -time.Minute: true, 2 * time.Hour: false, -2 * time.Hour: false} {
		l := lifetimes{ttl: time.Hour, current: time.Now(), used: map[string]time.Time{}}
		l.begin("stamped", &pb.RequestHeader{AuthRevision: uint64(time.Now().Add(-age).UnixMilli())}, true)
		l.begin("etcd's", nil, true)
		if l.renew("stamped") != valid || l.renew("etcd's") {
			t.Errorf("%v: %v", age, l.used)
		}
	}
}
