package enroll

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/security/ca"
)

// reloading are ports that report each reload.
type reloading func()

func (r reloading) ReloadCertificates()         { r() }
func (reloading) LocalEndpoint([]string) string { return "" }

// A running member renews its certificates long before they expire, and reports each renewal.
func TestCertificatesAreRenewedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lifetime = 12 * time.Second
		cfg := &config.Config{Name: "a", Enrollment: config.Enrollment{CertLifetime: lifetime}}
		id := &Identity{Dir: DirOf(t.TempDir()), start: Setup{
			Config: cfg, Hosts: func() []string { return []string{"10.0.0.1"} }, Logger: zap.NewNop(),
		}}
		authority, err := ca.New()
		if err == nil {
			err = id.Dir.Create(authority, nil)
		}
		if err == nil {
			err = id.renewAtStart()
		}
		if err != nil {
			t.Fatal(err)
		}

		var mu sync.Mutex
		reported := id.Ends()
		ctx, stop := context.WithCancel(t.Context())
		defer stop() // the bubble waits for the goroutine
		id.ports = reloading(func() {
			mu.Lock()
			defer mu.Unlock()
			reported = id.Ends()
		})
		go id.KeepRenewing(ctx)
		for range 2 * lifetime / time.Second {
			synctest.Sleep(time.Second)
			mu.Lock()
			for _, p := range []ca.Pair{ca.MemberPair, ca.ServerPair} {
				if left := time.Until(reported[p]); left < lifetime/2 {
					t.Errorf("%s has %v left of %v", id.Dir.CertFile(p), left, lifetime)
				}
			}
			mu.Unlock()
		}
	})
}
