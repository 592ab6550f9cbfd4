package transport

import (
	"cmp"
	"net/http"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/api/v3/version"

	"pando/internal/network/etcdversion"
)

const (
	// ServerVersion is the version that this member announces to its peers: etcd 2.3.8 takes no other as its equal.
	ServerVersion = etcdversion.Server
	// MinClusterVersion is the oldest version of a peer that is accepted.
	MinClusterVersion = etcdversion.MinCluster
)

// rafthttp reads what it announces from variables of the process; they are set before any goroutine can read them.
func init() {
	version.Version = ServerVersion
	version.MinClusterVersion = MinClusterVersion
}

var ours, oldest = semver.New(ServerVersion), semver.New(MinClusterVersion)

// compatible applies etcd's rule to the headers of a request: the peer is not older than our minimum, and its minimum is not
// newer than we are. Patch levels don't count. rafthttp panics on a version that cannot be read, so it must not see one.
func compatible(h http.Header) bool {
	server, ok := headerVersion(h, "X-Server-Version")
	if !ok {
		return false
	}
	least, ok := headerVersion(h, "X-Min-Cluster-Version")
	return ok && compareMinor(server, oldest) >= 0 && compareMinor(least, ours) <= 0
}

// headerVersion takes a missing header for etcd 2.0, which sent none.
func headerVersion(h http.Header, name string) (*semver.Version, bool) {
	v, err := semver.NewVersion(cmp.Or(h.Get(name), "2.0.0"))
	return v, err == nil
}

func compareMinor(a, b *semver.Version) int {
	return semver.Version{Major: a.Major, Minor: a.Minor}.Compare(semver.Version{Major: b.Major, Minor: b.Minor})
}
