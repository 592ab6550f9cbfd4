// Package sick puts one member of a cluster of three into a state in which it cannot serve, while the
// other two stay healthy. The full disks and Recover need a cluster from NewCluster.
package sick

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// Patient is the member that falls sick.
type Patient struct {
	*cluster.Member
	T       *testing.T
	Cluster *cluster.Cluster
	Args    []string // for each of its starts
}

// Ailment is one way to be sick. It lasts from Begin until Patient.Recover.
type Ailment struct {
	Name  string
	Begin func(Patient)
	// OnlyV3 says that the member still takes v2 writes outside shared directories.
	OnlyV3 bool
}

// NewCluster returns three members that do not run yet. Each has a small disk of its own, which needs root.
func NewCluster(t *testing.T) *cluster.Cluster {
	const size = "700m" // `pando status` would call a smaller disk nearly full
	disks := []string{server.SmallDisk(t, size), server.SmallDisk(t, size), server.SmallDisk(t, size)}
	c := cluster.New(t, cluster.Options{Size: len(disks), Faults: true, Insist: true})
	for i, m := range c.Members() {
		m.Dir = filepath.Join(disks[i], "data")
	}
	return c
}

// Ailments can be applied in this order to one member. Nothing cures the last ailment.
var Ailments = []Ailment{
	{Name: "filled follower", Begin: Patient.FillFollower, OnlyV3: true},
	{Name: "filled leader", Begin: Patient.FillLeader, OnlyV3: true},
	{Name: "full log", Begin: Patient.FillLog},
	{Name: "catching up", Begin: Patient.FallBehind},
	{Name: "blank", Begin: Patient.Rejoin},
	{Name: "quarantined", Begin: Patient.Quarantine},
}

// slowRate is a link's speed in bytes per second. A megabyte then takes longer than any test.
const slowRate = 1000

func (p Patient) healthy() *cluster.Member {
	return p.Cluster.AwaitLeader(p.Cluster.Without(p.Member)...)
}

func (p Patient) writeMegabyte() {
	p.Cluster.Await("a large write", cluster.Patience, func() error {
		_, err := p.healthy().Put("/ballast", strings.Repeat("v", 1<<20))
		return err
	})
}

// AwaitRefusal waits until the member refuses a write with status 503.
func (p Patient) AwaitRefusal() {
	p.T.Helper()
	server.Eventually(p.T, "a refusal", p.refuses)
}

func (p Patient) refuses() error {
	reply, err := p.Request(cluster.Patience, http.MethodPut, "/v2/keys/probe?value=1", "")
	if err != nil || reply.Status != http.StatusServiceUnavailable {
		return fmt.Errorf("%v, %v", reply, err)
	}
	return nil
}

// FillDisk lets another program fill the member's disk, and waits until the member refuses v3 writes.
// The current log file still has room.
func (p Patient) FillDisk() {
	server.FillDisk(p.T, filepath.Dir(p.Dir))
	p.awaitPutV3(http.StatusTooManyRequests, "probe")
}

// FillFollower is FillDisk while another member leads.
func (p Patient) FillFollower() {
	p.Cluster.MoveLeader(p.Cluster.Without(p.Member)[0])
	p.FillDisk()
}

// FillLeader is FillDisk while the member leads.
func (p Patient) FillLeader() {
	p.Cluster.MoveLeader(p.Member)
	p.FillDisk()
}

// awaitPutV3 repeats a v3 write until the response has a status.
func (p Patient) awaitPutV3(status int, value string) {
	put := fmt.Sprintf(`{"key":"aw==","value":%q}`, base64.StdEncoding.EncodeToString([]byte(value)))
	server.Until(p.T, fmt.Sprint("status ", status, " for a v3 write"), func() bool {
		reply, err := p.Request(cluster.Patience, http.MethodPost, "/v3/kv/put", put)
		return err == nil && reply.Status == status
	})
}

// FillLog writes until the member's log has no room left.
func (p Patient) FillLog() {
	p.Cluster.MoveLeader(p.Cluster.Without(p.Member)[0])
	p.Suffer(server.Faults{Full: true})
	server.Eventually(p.T, "a full disk", func() error {
		p.writeMegabyte()
		return p.refuses()
	})
}

// FallBehind restarts the member behind a slow link, with much to catch up on.
func (p Patient) FallBehind() {
	p.Stop()
	p.launchBehind()
}

// Rejoin replaces the member by a new member with an empty disk, behind a slow link.
func (p Patient) Rejoin() {
	p.Stop()
	p.Cluster.Remove(p.Member, p.healthy())
	p.Wipe()
	p.Cluster.AddAgain(p.Member, p.healthy())
	p.launchBehind()
}

func (p Patient) launchBehind() {
	p.writeMegabyte()
	p.Cluster.Narrow(p.Member, slowRate)
	p.Launch(p.Args...)
	p.AwaitLog("is the leader")
}

// Quarantine damages a value in the member's v3 database.
func (p Patient) Quarantine() {
	const value = "a precious value"
	p.awaitPutV3(http.StatusOK, value)
	p.Stop()
	server.Flip(p.T, p.Dir+"/member/snap/db", value)
	p.Launch(slices.Concat(p.Args, []string{"--repair=false"})...)
	p.AwaitRefusal()
	p.AwaitLog("is the leader")
}

// Recover ends the ailment, and waits until the member is healthy.
func (p Patient) Recover() {
	must.Succeed(p.T, os.RemoveAll(filepath.Join(filepath.Dir(p.Dir), server.Filler)))
	p.Suffer(server.Faults{})
	p.Cluster.Heal()
	server.Until(p.T, "the recovery", p.Healthy)
	p.awaitPutV3(http.StatusOK, "probe")
}
