package etcd3

import (
	"context"
	"testing"

	"pando/internal/security/access"
	"pando/store"
	"pando/test/harness/inprocess"
)

func restrictionsOf(m *inprocess.Member) *Restrictions {
	guard := access.New(access.Options{Member: m, Cluster: m.Compat, ClientCAAlone: true, PeerCAAlone: true})
	return &Restrictions{Guard: guard, Member: m, Cluster: m.Compat, Config: m.Config, Log: m.Log}
}

func TestRestrictionsHaveNoGap(t *testing.T) {
	for name, c := range map[string]struct {
		version string // of the etcd that ran the member; "" for an empty directory
		heard   string // the version of a running etcd
		want    bool
		isNew   bool // its peers need certificates only after Inherit
	}{
		"new cluster":      {want: true, isNew: true},
		"after etcd 2.3":   {version: "2.3.0"},
		"after etcd 3.4":   {version: "3.4.0", want: true},
		"joining etcd 3.5": {heard: "3.5.13", want: true},
		"after etcd 3.3":   {version: "3.3.0"},
		"beside etcd 3.3":  {version: "3.3.0", heard: "3.3.25"},
		"joining etcd 3.2": {heard: "3.2.21"},
	} {
		t.Run(name, func(t *testing.T) {
			m := inprocess.Start(t)
			if c.version != "" {
				m.Publish(inprocess.First, store.LevelEtcd)
				m.Put("/0/version", c.version)
			}
			if c.heard != "" {
				m.Compat.Hear(c.heard)
			}
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			r := restrictionsOf(m)
			expect := func(when string, ofClients, ofPeers bool) {
				clients, peers := r.Restricts(ended, access.ClientCertificates), r.Restricts(ended, access.PeerCertificates)
				if clients != ofClients || peers != ofPeers {
					t.Errorf("%s: clients need certificates: %t, peers: %t", when, clients, peers)
				}
			}
			expect("before Inherit", true, c.want && !c.isNew)
			r.Inherit(c.version == "")
			expect("after Inherit", c.want, c.want)
			if !r.Persist(t.Context()) {
				t.Fatal("Persist has failed")
			}
			r = restrictionsOf(m)
			expect("from the log alone", c.want, c.want)
		})
	}
}

func TestV2KeepsEtcdsDefaultDuringAMove(t *testing.T) {
	m := inprocess.Start(t)
	for version, want := range map[string]bool{"3.2.21": true, "3.3.25": true, "3.4.23": false} {
		m.Compat.Hear(version)
		if got := restrictionsOf(m).Serves(m.View(), access.WithV2); got != want {
			t.Errorf("beside etcd %s, v2 is served: %t", version, got)
		}
	}
}
