//go:build long

package verdicts

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/migrate"
	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// fault is what is wrong with the last member.
type fault int

const (
	none fault = iota
	down
	frozen
	behind
	neverStarted // it is a fourth member
	alarm
	otherV2Keys
	otherV3Keys
	v2Off     // the only member that runs its program has no --enable-v2
	passwords // somebody has enabled v3 authentication there
)

// move is the state of a cluster of three members, m0 to m2.
type move struct {
	etcd     string // the minor version
	single   bool   // there is only m0
	pandos   int    // how many of the first members run Pando
	stopped  bool   // they have moved together
	wentBack bool   // the next member has run Pando too
	finished bool
	fault    fault
	peerTLS  func(*testing.T) (flags []string)

	member, obstacle string // a text of the obstacle that names this member; "" if the verdict is "go on"
	exit             int    // if it is not the usual 4 of an obstacle
}

var moves = map[string]move{
	"before a move from 3.2": {etcd: "3.2"},
	"before a move from 3.4": {etcd: "3.4"},
	"one Pando beside 3.3":   {etcd: "3.3", pandos: 1},
	"one Pando beside 3.4":   {etcd: "3.4", pandos: 1},
	"one etcd is left":       {etcd: "3.2", pandos: 2},
	"a member has gone back": {etcd: "3.3", pandos: 1, wentBack: true},
	"no etcd is left":        {etcd: "3.4", pandos: 3},
	"finished":               {etcd: "3.3", pandos: 3, finished: true},
	"before a stopped move":  {etcd: "3.3", fault: passwords},
	"after a stopped move":   {etcd: "3.4", pandos: 3, stopped: true},

	"down before":                {etcd: "3.4", fault: down, member: "m2", obstacle: "does not answer"},
	"down":                       {etcd: "3.4", pandos: 1, fault: down, member: "m2", obstacle: "does not answer"},
	"down before the finish":     {etcd: "3.3", pandos: 3, fault: down, member: "m2", obstacle: "does not answer"},
	"frozen before":              {etcd: "3.3", fault: frozen, member: "m2", obstacle: "does not answer"},
	"frozen":                     {etcd: "3.3", pandos: 1, fault: frozen, member: "m2", obstacle: "does not answer"},
	"behind before":              {etcd: "3.4", fault: behind, member: "m2", obstacle: "not healthy"},
	"behind":                     {etcd: "3.4", pandos: 1, fault: behind, member: "m2", obstacle: "not healthy"},
	"never started before":       {etcd: "3.4", fault: neverStarted, obstacle: "does not answer"},
	"never started":              {etcd: "3.4", pandos: 1, fault: neverStarted, obstacle: "does not answer"},
	"an alarm of 3.2":            {etcd: "3.2", fault: alarm, member: "m2", obstacle: "ALARM NOSPACE"},
	"an alarm before":            {etcd: "3.4", fault: alarm, member: "m2", obstacle: "alarm list"},
	"an alarm":                   {etcd: "3.4", pandos: 1, fault: alarm, member: "m2", obstacle: "alarm list"},
	"other v2 keys":              {etcd: "3.4", pandos: 1, fault: otherV2Keys, member: "m2", obstacle: "other v2 keys", exit: 5},
	"other v3 keys":              {etcd: "3.4", pandos: 1, fault: otherV3Keys, member: "m2", obstacle: "v3 keys DIFFER"},
	"v2 is off at a Pando":       {etcd: "3.4", pandos: 1, fault: v2Off, member: "m0", obstacle: "--enable-v2"},
	"v2 is off at the only etcd": {etcd: "3.4", pandos: 2, fault: v2Off, member: "m2", obstacle: "--enable-v2"},
	"passwords":                  {etcd: "3.3", pandos: 1, fault: passwords, member: "m2", obstacle: "v3 authentication"},
	"passwords at the last etcd": {etcd: "3.3", pandos: 2, fault: passwords},

	"missing from a stopped move": {etcd: "3.4", pandos: 2, stopped: true, fault: down, member: "m2", obstacle: "does not answer"},
	"etcd in a stopped move":      {etcd: "3.3", pandos: 2, stopped: true, member: "m2", obstacle: "kept out"},

	"a usual certificate":  {etcd: "3.3", peerTLS: signed("", certs.Odd{Extensions: localhost})},
	"SHA-1 on the root":    {etcd: "3.3", peerTLS: signed("sha1", certs.Odd{Extensions: localhost})},
	"a key of 1024 bits":   {etcd: "3.3", peerTLS: signed("", certs.Odd{Extensions: localhost, Bits: 1024})},
	"self-signed":          {etcd: "3.3", peerTLS: func(*testing.T) []string { return []string{"--peer-auto-tls"} }},
	"a single common name": {etcd: "3.3", single: true, peerTLS: signed("", certs.Odd{})},
	"a common name":        {etcd: "3.3", peerTLS: signed("", certs.Odd{}), member: "m0", obstacle: "SANs", exit: 1},
	"SHA-1": {
		etcd: "3.3", peerTLS: signed("", certs.Odd{Extensions: localhost, Digest: "sha1"}),
		member: "m0", obstacle: "SHA1", exit: 1,
	},
	"a negative serial number": {
		etcd: "3.3", peerTLS: signed("", certs.Odd{Extensions: localhost, Serial: "-5"}),
		member: "m0", obstacle: "negative serial", exit: 1,
	},
}

const localhost = "subjectAltName=DNS:localhost,IP:127.0.0.1"

// signed makes a CA and a peer certificate, whose key everybody may read.
func signed(rootDigest string, leaf certs.Odd) func(*testing.T) []string {
	return func(t *testing.T) []string {
		leaf := leaf
		leaf.By = certs.Make(t, certs.Odd{Name: "ca", Digest: rootDigest, Extensions: "basicConstraints=critical,CA:TRUE"})
		leaf.Name = "localhost"
		made := certs.Make(t, leaf)
		must.Succeed(t, os.Chmod(made.Key, 0o644))
		return certs.Pair{Cert: made.Cert, Key: made.Key}.PeerFlags("--peer-trusted-ca-file", leaf.By.Cert, "--peer-client-cert-auth")
	}
}

func (m move) size() int {
	if m.single {
		return 1
	}
	return 3
}

// goOn is the sentence by which the command invites the next step.
func (m move) goOn() string {
	switch {
	case m.pandos == 0 && m.fault == passwords:
		return "can move stopped"
	case m.pandos == 0:
		return "can move live"
	case m.finished, m.stopped:
		return "Any earlier move is finished"
	case m.pandos == m.size():
		return "`pando migrate finish` ends that"
	}
	return "can be exchanged"
}

// judge runs the guide's command at m0, and checks the verdict in both formats. settings are m0's flags.
func (m move) judge(t *testing.T, endpoint string, settings []string) {
	t.Helper()
	args := []string{"--timeout", "5s", "--endpoints", endpoint, "migrate", "status"}
	if m.pandos == 0 {
		args = slices.Concat(args[:len(args)-1], []string{"check", "--"}, settings)
	} else if m.fault == passwords {
		args = append(args, "--username", "root:secret")
	}
	text, exit := server.TryPando(t, args...)
	invites := strings.Contains(text, m.goOn())
	if m.obstacle != "" {
		m.exit = cmp.Or(m.exit, 4)
	}
	if exit != m.exit || invites != (m.obstacle == "") || !strings.Contains(text, m.obstacle) {
		t.Fatalf("status %d:\n%s", exit, text)
	}
	out, _ := exec.Command(server.Build(t), append([]string{"-o", "json"}, args...)...).Output()
	var verdict migrate.Verdict
	must.Succeed(t, json.Unmarshal(out, &verdict))
	expected := func(o migrate.Obstacle) bool {
		named := o.Member != "" && o.Member == cmp.Or(m.member, o.Member)
		return named && o.Remedy != "" && strings.Contains(o.String(), m.obstacle)
	}
	if invites != strings.Contains(string(out), `"obstacles":[]`) || invites == slices.ContainsFunc(verdict.Obstacles, expected) {
		t.Fatalf("%s", out)
	}
}
