package etcd3

import (
	"strings"
	"testing"

	"pando/config"
	"pando/internal/security/access"
	"pando/store"
	"pando/test/harness/inprocess"
	"pando/test/harness/must"
)

// restrictionsOf returns those of a member whose ports have CA files. waived sets both cert-auth flags to false.
func restrictionsOf(m *inprocess.Member, waived bool) *Restrictions {
	cfg := *m.Config
	cfg.ClientTLS = config.TLS{CertFile: "cert", TrustedCAFile: "ca", Waived: waived}
	cfg.ListenClient = []config.Listen{{URL: "https://localhost:1"}}
	cfg.PeerTLS, cfg.ListenPeer = cfg.ClientTLS, cfg.ListenClient
	guard := access.New(access.Options{
		Member: m, Cluster: m.Compat,
		ClientCAAlone: true, PeerCAAlone: true, PeerAddresses: true, ClientWaived: waived, PeerWaived: waived,
	})
	return &Restrictions{Guard: guard, Member: m, Cluster: m.Compat, Config: &cfg, Log: m.Log}
}

func TestRestrictionsHaveNoGap(t *testing.T) {
	for name, c := range map[string]struct {
		version string // of the etcd that ran the member; "" for an empty directory
		heard   string // the version of a running etcd
		closed  bool   // a CA file alone demands certificates
		byEtcd  bool
	}{
		"new cluster":      {closed: true},
		"after etcd 2.3":   {version: "2.3.0"},
		"after etcd 3.4":   {version: "3.4.0", closed: true, byEtcd: true},
		"joining etcd 3.5": {heard: "3.5.13", closed: true, byEtcd: true},
		"after etcd 3.3":   {version: "3.3.0"},
		"beside etcd 3.3":  {version: "3.3.0", heard: "3.3.25"},
		"joining etcd 3.2": {heard: "3.2.21"},
	} {
		t.Run(name, func(t *testing.T) {
			m, fresh := inprocess.Start(t), c.version == ""
			if !fresh {
				m.Publish(inprocess.First, store.LevelEtcd)
				m.Put("/0/version", c.version)
			}
			if c.heard != "" {
				m.Compat.Hear(c.heard)
			}
			if c.heard != "" && fresh {
				m.Add(2)
				m.Publish(2, store.LevelEtcd)
			}
			expect := func(what string, err error, refused bool, advice string) {
				if (err != nil) != refused || (refused && !strings.Contains(err.Error(), advice)) {
					t.Errorf("%s: %v; want a refusal: %t", what, err, refused)
				}
			}
			const omit, set = "Omit --peer-client-cert-auth", "Set --client-cert-auth=true"
			demands := func(what string, waived, want bool) {
				r := restrictionsOf(m, waived)
				must.Succeed(t, r.OverruleWaivers())
				if client, peer := r.Config.ClientTLS.DemandsCertificates(), r.Config.PeerTLS.DemandsCertificates(); client != want || peer != want {
					t.Errorf("%s: the ports demand certificates: %t and %t", what, client, peer)
				}
			}
			demands("false, before the ports are served", true, c.byEtcd && !fresh)
			demands("CA files alone", false, true)

			r := restrictionsOf(m, !c.closed)
			comparesAddresses := func(when string) {
				if got := r.ComparesAddresses(); got != c.byEtcd {
					t.Errorf("%s: addresses are compared: %t", when, got)
				}
			}
			comparesAddresses("before Inherit")
			if c.byEtcd {
				expect("false", restrictionsOf(m, true).Inherit(fresh), true, omit)
			} else if !c.closed {
				expect("CA files alone", restrictionsOf(m, false).Inherit(fresh), true, set)
			}
			must.Succeed(t, r.Inherit(fresh))
			comparesAddresses("after Inherit")
			if !r.Persist(t.Context()) {
				t.Fatal("Persist has failed")
			}
			r = restrictionsOf(m, false)
			comparesAddresses("from the log alone")
			for _, record := range []access.Restriction{access.ClientCertificates, access.PeerCertificates} {
				if got := r.Restricts(m.View(), record); got != c.closed {
					t.Errorf("%s is in the log: %t", record, got)
				}
			}
			demands("false, from the log alone", true, c.byEtcd)
		})
	}
}

func TestV2KeepsEtcdsDefaultDuringAMove(t *testing.T) {
	m := inprocess.Start(t)
	for version, want := range map[string]bool{"3.2.21": true, "3.3.25": true, "3.4.23": false} {
		m.Compat.Hear(version)
		if got := restrictionsOf(m, false).Serves(m.View(), access.WithV2); got != want {
			t.Errorf("beside etcd %s, v2 is served: %t", version, got)
		}
	}
}
