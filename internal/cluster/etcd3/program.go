package etcd3

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-semver/semver"

	"pando/store/compat"
)

// Program is what a member says about itself at /version on its peer port.
type Program struct {
	Server    string `json:"etcdserver"`
	Cluster   string `json:"etcdcluster"`
	Pando     string `json:"pando,omitempty"`      // Pando's own version; 1.0 and etcd have none
	Migrating bool   `json:"besideEtcd,omitempty"` // of a Pando: see compat.Cluster.Migrating
}

// InFactPando is part of the version that a Pando with v3 keys reports unless it is beside etcd 3.
const InFactPando = "in fact pando "

// IsEtcd3 reports whether the program is etcd 3 or later.
func (p Program) IsEtcd3() bool {
	v, err := semver.NewVersion(p.Server)
	return err == nil && v.Major >= 3 && p.Pando == ""
}

// OldestLive has the oldest release of each minor version beside which Pando can run.
var OldestLive = map[string]string{"3.2": "3.2.10", "3.3": "3.3.0", "3.4": "3.4.4", "3.5": "3.5.3"}

// oldestWithRights is OldestLive for a cluster with v3 authentication.
var oldestWithRights = map[string]string{"3.4": "3.4.44", "3.5": "3.5.30"}

// atLeast reports whether a version is one of the releases in a table, or a later patch.
func atLeast(version string, oldest map[string]string) bool {
	v, err := semver.NewVersion(version)
	release, listed := oldest[compat.Minor(version)]
	return err == nil && listed && v.Patch >= semver.New(release).Patch
}

// Refusal says why Pando cannot run beside an etcd 3 of that version in a cluster of that version.
// It is nil if it can.
func Refusal(version, cluster string) error {
	v, err := semver.NewVersion(version)
	switch {
	case err != nil:
		return fmt.Errorf("its version %.40q is unknown", version)
	case v.Major > 3 || v.Minor >= 6:
		return errors.New("etcd 3.6 and later do not survive Pando's entries, so all members have to change " +
			"together: stop them all, then start Pando on each. To go back here, start etcd again")
	case !atLeast(version, OldestLive):
		return errors.New("only etcd 3.2.10, 3.3.0, 3.4.4, 3.5.3 and their later patches can run beside Pando: " +
			"upgrade etcd, or stop all members and start Pando on each")
	case compat.Minor(cluster) == "3.0":
		return errors.New("the cluster's version is 3.0 until each of its first members has run etcd. " + etcdFirst)
	case compat.Minor(cluster) != compat.Minor(version):
		return fmt.Errorf("the cluster's version is %.40s, so an upgrade or a downgrade is under way: complete it first", cluster)
	}
	return nil
}

const etcdFirst = "Bootstrap the cluster with etcd alone, then replace one member at a time (docs/migration.md)"

// ChecksRights reports whether an etcd checks the rights of v3 users as Pando does. An earlier one
// carries out some transactions that Pando refuses.
func ChecksRights(version string) bool { return atLeast(version, oldestWithRights) }

// ErrRights is the reason for refusing v3 authentication beside an etcd that fails ChecksRights.
var ErrRights = errors.New("with v3 authentication, etcd before 3.4.44 and 3.5.30 carries out requests that Pando refuses: " +
	"upgrade etcd, or stop all members and start Pando on each")

const (
	// askTimeout bounds a question that a member answers from memory.
	askTimeout = 2 * time.Second
	// maxLeaseAnswer bounds the list of the keys of a lease, in bytes.
	maxLeaseAnswer = 16 << 20
)

// read decodes the JSON that a member has at a path. responded is false if no server has responded.
func (e *Etcd3) read(ctx context.Context, path string, into any, urls ...string) (responded bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, e.o.Client.Limit(askTimeout))
	defer cancel()
	resp, err := e.o.Client.Get(ctx, path, into, urls...)
	return resp != nil, err
}

// ask finds out what a member runs now.
func (e *Etcd3) ask(ctx context.Context, urls ...string) (Program, error) {
	return e.askIn(ctx, e.o.Member.ClusterID(), urls)
}

// askIn returns the program at the first of the URLs that leads to a member of the cluster. Client ports and
// other clusters respond at /version too.
func (e *Etcd3) askIn(ctx context.Context, cluster uint64, urls []string) (p Program, err error) {
	ctx, cancel := context.WithTimeout(ctx, e.o.Client.Limit(askTimeout))
	defer cancel()
	err = errors.New("the member has no known peer URL")
	for _, url := range urls {
		err = e.o.Client.CheckPort(ctx, cluster, url)
		if err == nil {
			_, err = e.read(ctx, "/version", &p, url)
			return p, err
		}
	}
	return p, err
}

// askAgain is ask for each raft message. It needs only one request if the member's program is as before.
func (e *Etcd3) askAgain(ctx context.Context, member uint64, url string) (p Program, err error) {
	responded, err := e.read(ctx, "/version", &p, url)
	if !responded {
		return p, err
	}
	e.mu.Lock()
	before, known := e.programs[member]
	e.mu.Unlock()
	unchanged := known && p == before
	if err == nil && unchanged {
		return p, nil
	}
	return e.ask(ctx, url)
}
