package v3gate

import (
	"pando/internal/network/etcdversion"
	"pando/store"
	"pando/store/compat"
)

// versionWithV3 is the cluster's version once the log holds v3 requests: etcd 3.4 and 3.5 go on from it.
const versionWithV3 = "3.4.0"

func setVersion(version string, opens bool) store.Command {
	return store.Command{Method: store.MethodPut, Path: "/0/version", Val: version, OpensV3: opens}
}

// dueVersion is what the cluster's version has to be.
func dueVersion(v *store.View) string {
	switch {
	case !v.V3:
		return etcdversion.Cluster
	case compat.Published(v).Version3():
		return v.ClusterVersion()
	}
	return versionWithV3
}

// VersionDue reports whether the cluster's version is missing, or a lone member has taken over a
// directory of another one.
func (g *Gate) VersionDue() bool {
	v := g.m.View()
	return v.ClusterVersion() == "" || v.ClusterVersion() != dueVersion(v) && g.m.Alone()
}

// SettleVersion has the leader write the cluster's version if it is due. It also corrects a first
// version that was proposed before the v3 API was opened and applied after: etcd 3.5 serves no v3
// with it. The correction opens the API, because this may be the only member with a database.
func (g *Gate) SettleVersion() {
	v := g.m.View()
	outdated := v.V3 && !compat.Published(v).Version3()
	if g.m.LeadsIn() == 0 || !g.VersionDue() && !outdated {
		return
	}
	opens := v.V3 && !g.openEverywhere()
	if why, _ := g.whyClosed(); opens && why != "" {
		return
	}
	version := dueVersion(g.m.View())
	written := g.m.Insist(setVersion(version, opens))
	if written && version != etcdversion.Cluster { // which every cluster begins with
		g.m.Log.Info("set the cluster version to " + version + " in the stored data, for etcd")
	}
}
