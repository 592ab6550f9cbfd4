// Package sick puts one member of a cluster of three into a state in which it cannot serve, while the
// other two stay healthy. FillDisk and Recover need a cluster with Options.Faults.
package sick

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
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
}

// Ailments can be applied in this order to one member. Nothing cures the last ailment.
var Ailments = []Ailment{
	{"full disk", Patient.FillDisk},
	{"catching up", Patient.FallBehind},
	{"blank", Patient.Rejoin},
	{"quarantined", Patient.Quarantine},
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

// FillDisk writes until the member's log has no room left.
func (p Patient) FillDisk() {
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
	put := fmt.Sprintf(`{"key":"aw==","value":%q}`, base64.StdEncoding.EncodeToString([]byte(value)))
	server.Until(p.T, "a v3 write", func() bool {
		reply, err := p.Request(cluster.Patience, http.MethodPost, "/v3/kv/put", put)
		return err == nil && reply.Status == http.StatusOK
	})
	p.Stop()
	server.Flip(p.T, p.Dir+"/member/snap/db", value)
	p.Launch(slices.Concat(p.Args, []string{"--repair=false"})...)
	p.AwaitRefusal()
	p.AwaitLog("is the leader")
}

// Recover ends the ailment, and waits until the member is healthy.
func (p Patient) Recover() {
	p.Suffer(server.Faults{})
	p.Cluster.Heal()
	server.Until(p.T, "the recovery", p.Healthy)
}
