package httpapi

import (
	"net/http"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/admin"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/wire"
	"pando/internal/txn"
)

// routes is the table of the client port's routes. Each path also needs a row in
// internal/guard/access/classes.go, which says who may use it. Without a row, nobody may.
func routes(s Server, o Options, g *gate.Gate, keys *keysapi.Handler) http.Handler {
	rt := &router{mux: chi.NewMux(), gate: g, keys: keys, observer: o.Observer, tracer: o.Tracer}
	rt.keyRoutes(s, o)
	rt.clusterRoutes(s, o)
	rt.userRoutes(s, o)
	rt.reportRoutes(s, o)
	rt.processRoutes(s, o)
	return rt.mux
}

// keyRoutes read and write keys. A GET, HEAD or PUT of a key takes a shortcut: see handler.ServeHTTP.
func (rt *router) keyRoutes(s Server, o Options) {
	rt.subtree("/v2/keys", unobserved, rt.keys.ServeHTTP)
	rt.subtree("/v2/raw", unobserved, rt.keys.ServeHTTP)
	if _, ok := s.(txn.Transactor); ok {
		rt.handle("/v2/txn", "txn", rt.keys.ServeTxn, wire.Only("POST"))
	}
	if o.Past != nil {
		rt.handle("/v2/past", "past", rt.keys.ServeMoment, wire.Only("GET"))
		rt.subtree("/v2/past/keys", "past", rt.keys.ServePastKeys, wire.Only("GET"))
	}
	if o.Self != nil {
		rt.subtree("/v2/self", "self", allow(rt.keys.ServeSelf, "GET", "HEAD"))
	}
}

// clusterRoutes manage the members and their data.
func (rt *router) clusterRoutes(s Server, o Options) {
	g, id := rt.gate, s.ClusterID()
	members := &admin.Members{Server: s, Gate: g, ClusterID: id}
	if roles, ok := s.(Roles); ok {
		members.RoleOf = roles.MemberRole
	}
	rt.mount("/v2/members", "members", members.Routes(), members.Checks()...)
	rt.handle("/v2/machines", "machines", allow(members.ServeMachines, "GET", "HEAD"))
	if o.Migration != nil {
		migration := &admin.Migration{Status: o.Migration.Status, Finish: o.Migration.Finish, ClusterID: id}
		rt.handle("/v2/migration", "members", g.OrMessage(migration.Serve), wire.Only("GET", "DELETE"))
	}
	if o.OpenV3 != nil {
		shares := &admin.Shares{Server: s, Guard: o.Guard, OpenV3: o.OpenV3, Fail: rt.keys.Fail, ClusterID: id}
		rt.mount("/v2/shares", "shares", shares.Routes())
	}
	if o.Backup != nil {
		take := func() (admin.Snapshot, error) { return o.Backup() }
		snapshots := &admin.Snapshots{Take: take, Remote: o.RemoteBackups, Gate: g, ClusterID: id}
		rt.handle("/v2/snapshot", "snapshot", g.OrMessage(snapshots.Serve), wire.Only("GET", "HEAD"))
	}
}

// userRoutes manage users, roles, tokens and certificates.
func (rt *router) userRoutes(s Server, o Options) {
	g, id := rt.gate, s.ClusterID()
	auth := &admin.Auth{Server: s, Service: o.Auth, Gate: g, ClusterID: id}
	rt.handle("/v2/auth/enable", "auth", g.OrMessage(auth.ServeEnable), auth.Capable, wire.Only("GET", "PUT", "DELETE"))
	rt.mount("/v2/auth/users", "auth", auth.Users(), auth.Checks()...)
	rt.mount("/v2/auth/roles", "auth", auth.Roles(), auth.Checks()...)
	if o.Enrollment != nil {
		enrollment := &admin.Enrollment{Answer: o.Enrollment, ClusterID: id}
		rt.subtree("/v2/tokens", "auth", g.OrMessage(enrollment.Serve))
		rt.subtree("/v2/certificates", "auth", g.OrMessage(enrollment.Serve))
	}
}

// reportRoutes tell how the member is, and what its clients have done.
func (rt *router) reportRoutes(s Server, o Options) {
	health := &admin.Health{Server: s, Alarms: func() admin.Alarms { return admin.Alarms(o.Alarms()) }}
	health.Observer, _ = o.Observer.(HealthObserver)
	rt.handle("/health", "health", allow(health.Serve, "GET"))
	rt.subtree("/livez", "health", allow(health.ServeProbes, "GET"))
	rt.subtree("/readyz", "health", allow(health.ServeProbes, "GET"))
	if o.Metrics != nil {
		rt.handle("/metrics", "metrics", o.Metrics.ServeHTTP)
	}
	stats := &admin.Stats{Server: s, Statistics: o.Statistics, Directories: o.Directories}
	if o.Statistics != nil {
		rt.handle("/v2/stats/self", "stats", allow(stats.ServeSelf, "GET"))
		rt.handle("/v2/stats/leader", "stats", allow(stats.ServeLeader, "GET"))
		rt.handle("/v2/stats/store", "stats", allow(stats.ServeStore, "GET"))
	}
	if o.Directories != nil {
		rt.handle("/v2/stats/directories", "stats", stats.ServeDirectories, wire.Only("GET"))
	}
	if o.Cluster != nil {
		history := &admin.History{Server: s, Cluster: o.Cluster, Gate: rt.gate, Now: o.Now}
		rt.handle("/v2/history", "history", rt.gate.OrMessage(history.ServeRecords), wire.Only("GET"))
		rt.handle("/v2/top", "history", rt.gate.OrMessage(history.ServeTop), wire.Only("GET"), history.EarlyWarnings)
	}
}

// processRoutes concern the program itself: its version, its web page and its debugging aids.
func (rt *router) processRoutes(s Server, o Options) {
	rt.handle("/version", "version", allow(admin.Version(s, o.V3), "GET"))
	rt.handle("/openapi.yaml", unobserved, allow(serveOpenAPI, "GET", "HEAD"))
	if o.Page != nil {
		rt.handle("/ui/*", "ui", allow(o.Page.ServeHTTP, "GET", "HEAD"))
		rt.handle("/ui", unobserved, redirectToPage(http.StatusMovedPermanently))
		rt.mux.NotFound(notFoundOrPage)
	}
	debug := &admin.Debug{EngineStatus: o.EngineStatus, SetLogLevel: o.SetLogLevel, Logger: o.Logger}
	rt.handle("/debug/vars", unobserved, allow(debug.ServeVars, "GET"))
	if o.SetLogLevel != nil {
		rt.handle("/config/local/log", "log", allow(debug.ServeLogLevel, "PUT"))
	}
	if o.Pprof {
		rt.subtree("/debug/pprof", unobserved, admin.ServeProfile)
	}
}
