package compat

import (
	"strings"
	"sync/atomic"

	"pando/store"
)

// Cluster is what one member knows of the etcds beside it, from the log and from their answers. Any
// goroutine may call its methods.
type Cluster struct {
	Store *store.Store
	heard atomic.Pointer[string]
}

// Hear notes that an etcd 3 of a version takes part, before the log has the migration flag.
func (c *Cluster) Hear(version string) { c.heard.Store(new(Minor(version))) }

// Heard reports whether Hear was called, and TrustLog has not been since.
func (c *Cluster) Heard() bool { return c.heard.Load() != nil }

// TrustLog forgets what was heard: this member has caught up, and its log knows better.
func (c *Cluster) TrustLog() { c.heard.Store(nil) }

// Migrating reports whether the cluster is moving live from etcd 3: it has the flag, or is about
// to get it. A nil Cluster is not.
func (c *Cluster) Migrating() bool {
	return c != nil && (c.Heard() || c.Store.View().MarkedBesideEtcd3())
}

// Etcd3 returns a version from "3.2" to "3.5" if such an etcd may apply what is proposed now, and
// otherwise "".
func (c *Cluster) Etcd3() string {
	if heard := c.heard.Load(); heard != nil {
		return *heard
	}
	if v := c.Store.View(); v.BesideEtcd3() {
		return Minor(v.ClusterVersion())
	}
	return ""
}

// BesideOldEtcd reports whether an etcd 3.2 or 3.3 may apply what is proposed now. It is false for a
// nil Cluster.
func (c *Cluster) BesideOldEtcd() bool { return c != nil && IsOldEtcd(c.Etcd3()) }

// V2NeedsFlag reports whether the cluster is moving live from an etcd that serves the v2 API only
// with --enable-v2.
func (c *Cluster) V2NeedsFlag() bool { return c.Migrating() && !c.BesideOldEtcd() }

// IsOldEtcd reports whether a version is 3.2 or 3.3. Unlike 3.4, these versions serve v2 by default,
// demand no certificates for a CA alone, have no learners, and apply some v3 entries differently.
func IsOldEtcd(version string) bool {
	minor := Minor(version)
	return minor == "3.2" || minor == "3.3"
}

// WhyNoTxn says why a member must not propose a v2 transaction, and "" if it may. One that has never
// started is no reason: raft sends it no entry that it cannot apply.
func (c *Cluster) WhyNoTxn(self uint64) string {
	for _, m := range c.Store.View().Members() {
		switch {
		case m.ID == self || !m.Started() || m.Pando >= levelTxn:
		case IsPando(m):
			return "member " + m.Name + " runs a pando before 1.2: upgrade it first"
		default:
			return "member " + m.Name + " runs etcd: start pando in its place first"
		}
	}
	if c.Migrating() {
		return "etcd may come back as a member until `pando migrate finish`"
	}
	return ""
}

// Minor returns "3.4" for "3.4.23", and other text as it is.
func Minor(version string) string {
	if parts := strings.SplitN(version, ".", 3); len(parts) == 3 {
		return parts[0] + "." + parts[1]
	}
	return version
}
