//go:build long

package tls

import (
	"strings"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

func TestARevokedCertificateIsNotOverdue(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	old := func(name string, left time.Duration) certs.Pair {
		return a.ca.Sign(t, certs.Leaf{Name: name, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(left)})
	}
	expired, ending, list := old("expired", -time.Minute), old("ending", time.Hour), a.ca.Revoke(t)
	args := append(a.ca.MutualFlags(a.server), "--client-crl-file", list)
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: a.ca.Client(a.good), Args: args})
	outcome(t, s.Endpoint, trusting(a.ca, expired))
	outcome(t, s.Endpoint, trusting(a.ca, ending))
	awaitStatus(t, s, a, "a client of default has expired")
	certs.Copy(t, list, a.ca.Revoke(t, expired))
	awaitStatus(t, s, a, "a client of default expires in")
	certs.Copy(t, list, a.ca.Revoke(t, expired, ending))
	awaitStatus(t, s, a, "leader", "!a client of default")
}

func TestPasswordsCanProtectAPortThatDemandsNoCertificate(t *testing.T) {
	t.Parallel()
	const (
		guest   = "; -u root:pw role grant guest --path /* --readwrite" // as etcdctl leaves that role
		v2      = "user add root:pw; auth enable" + guest
		noGuest = "-u root:pw role remove guest"
		v3      = "-u root:pw --v3 user add root:pw; -u root:pw --v3 auth enable"
	)
	// The port is a problem until the last step.
	for flags, steps := range map[string][]string{
		"":                  {v2, noGuest}, // v3 stays closed
		"--enable-v3":       {v2, noGuest, v3},
		"--enable-v2=false": {v3},
		"--enable-v2":       {v3, "-u root:pw user add root:pw; -u root:pw auth enable" + guest, noGuest},
	} {
		a := newAuthorities(t)
		args := append(a.server.Flags("--trusted-ca-file", a.ca.File, "--client-cert-auth=false", "--bcrypt-cost=4"), strings.Fields(flags)...)
		s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: a.ca.Client(), Args: args})
		for _, step := range steps {
			timing.Hold(time.Second) // the server reuses an overview for so long
			awaitStatus(t, s, a, "\nThe client port of default has a CA")
			for command := range strings.SplitSeq(step, ";") {
				server.Pando(t, append([]string{"--ca-file", a.ca.File, "--endpoints", s.Endpoint}, strings.Fields(command)...)...)
			}
		}
		awaitStatus(t, s, a, "Note: The client port of default has a CA", "!open port")
	}
}
