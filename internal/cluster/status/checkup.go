package status

import (
	"context"
	"slices"
	"time"

	"pando/internal/cluster/status/overview"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/wait"
	"pando/store"
)

// question is the body of a request for a member's status. Earlier releases send none, and ignore it.
type question string

const (
	statusOnly  question = ""
	fullCheckup question = "checkup"
)

// MarshalBinary implements encoding.BinaryMarshaler.
func (q question) MarshalBinary() ([]byte, error) { return []byte(q), nil }

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (q *question) UnmarshalBinary(text []byte) error {
	*q = question(text)
	return nil
}

// A checkup usually ends before `pando status` gives up, which is after four seconds.
const (
	readTimeout    = 2 * time.Second
	checkupTimeout = 3 * time.Second
)

// forDistance lengthens a limit by up to two thirds if the election timeout suggests distant members.
func (r *Reporter) forDistance(limit time.Duration) time.Duration {
	return max(limit, wait.Stretch(limit/3, r.Member.Config.Election))
}

// checkup returns the status, plus the details that only an operator needs. As for /health, the
// member has to show its health by a linearizable read.
func (r *Reporter) checkup(ctx context.Context) overview.Status {
	now := r.status()
	now.Unhealthy = r.Member.WhyUnhealthy()
	ctx, cancel := context.WithTimeout(ctx, r.forDistance(readTimeout))
	defer cancel()
	if now.Unhealthy == "" && r.Member.ReadIndex(ctx) != nil {
		now.Unhealthy = "its linearizable reads time out"
	}
	now.Uptime = time.Since(r.started).Seconds()
	now.DiskStuck, now.DiskStalls = r.Member.Status().DiskStuck, r.Member.DiskStalls()
	now.FilesMissing, now.FilesDamaged = r.Files()
	now.Migrating = r.Member.Compat.Migrating()
	now.EarlierCluster, now.Mismatch = r.EarlierCluster(), r.compareSettings()
	now.AtLimit = r.reachedLimit()
	now.OpenClientPort, now.OpenPeerPort = r.Ports.Unguarded()
	now.StaleCertificates, now.LeaderFlaps = r.Ports.StaleCertificates(), r.Member.LeaderFlaps()
	now.ServesV2 = new(r.Guard.Serves(r.Member.View(), access.WithV2))
	now.GuestWrites = *now.ServesV2 && r.guestWritesAll()
	passwords := r.Guard.Now()
	openV2, openV3 := *now.ServesV2 && (!passwords.V2 || now.GuestWrites), r.Gate.Serves() && !passwords.V3
	now.PasswordsProtect = passwords.Any() && !openV2 && !openV3
	v := r.Member.View()
	now.UnprotectedV2 = passwords.V3 && !passwords.V2 && openV2 && v.HasKeys(store.KeysPrefix, v.Shares...)
	now.UnprotectedV3 = passwords.V2 && openV3 && r.Member.Database().HasKeys(v.Shares...)
	now.Overdue = map[string]float64{}
	for _, c := range r.Ports.ReviewCertificates() {
		left := time.Until(c.Expires).Seconds()
		least, listed := now.Overdue[c.Kind]
		if time.Now().After(c.Due) && (!listed || left < least) {
			now.Overdue[c.Kind] = left
		}
	}
	return now
}

// guestWritesAll reports whether v2 has passwords that protect no key, as it has after `etcdctl auth enable`.
func (r *Reporter) guestWritesAll() bool {
	v := r.Member.View()
	if !v.AuthEnabled() {
		return false
	}
	guest, err := r.Users.Role(v, auth.GuestName)
	everything := func(pattern string) bool { return pattern == "/*" || pattern == "*" }
	return err == nil && slices.ContainsFunc(guest.Permissions.KV.Write, everything)
}

// reachedLimit names the limit that clients have reached, such as "connections", or "".
func (r *Reporter) reachedLimit() string {
	switch u := r.Budget.Usage(); {
	case r.Ports.Crowded():
		return "connections"
	case u.Limit.Watchers > 0 && u.Used.Watchers >= u.Limit.Watchers:
		return "watchers"
	case u.Limit.Streams > 0 && u.Used.Streams >= u.Limit.Streams:
		return "streams"
	}
	return ""
}
