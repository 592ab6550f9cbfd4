package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

const module = "pando"

// mayImport is the import graph of the product: each package with those of ours that it may import. Whoever adds a package
// adds a row, and whoever adds to a row has a reason that docs/architecture.md gives.
var mayImport = map[string][]string{
	"tree":           {},
	"ttl":            {},
	"eventhistory":   {},
	"fsys":           {"internal/datadir"},
	"fsys/fsystest":  {"fsys"}, // for tests
	"urls":           {},
	"protofields":    {},
	"etcdversion":    {},
	"config":         {"internal/netaddr", "internal/datadir", "urls", "etcdversion", "internal/duration"},
	"discovery":      {"config", "urls"},
	"proxy":          {"internal/identity", "internal/datadir", "internal/datadir/durable", "fsys", "urls"},
	"jsonstring":     {},
	"store":          {"tree", "ttl", "eventhistory", "jsonstring"},
	"snapshot":       {"fsys", "protofields"},
	"raft/wal":       {"internal/room", "fsys", "protofields"},
	"tlsconfig":      {"internal/datadir/durable", "fsys"},
	"raft/transport": {"tlsconfig", "socket", "etcdversion"},
	"raft/recovery":  {"internal/boltpage", "internal/datadir", "internal/livecopy", "raft/wal", "snapshot", "fsys"},
	"raft":           {"internal/voters", "raft/recovery", "raft/wal", "snapshot", "fsys"},
	"auth":           {"store"},
	"v3":             {"internal/boltpage", "internal/room", "internal/tracing", "internal/budget", "internal/dbfile", "internal/keycount", "internal/rpcmeter", "internal/access", "auth", "fsys", "snapshot", "slowlog", "share", "store", "internal/audit", "internal/traffic"},
	"share":          {"store", "eventhistory"},
	"slowlog":        {},
	"socket":         {},
	"front":          {"socket"},
	"httpapi":        {"internal/past", "internal/tracing", "internal/budget", "internal/access", "share", "slowlog", "store", "eventhistory", "auth", "peerstats", "jsonstring", "urls", "etcdversion", "internal/audit", "internal/traffic", "internal/duration"},
	"peerstats":      {},
	"docs":           {}, // the manual, built in
	"ui":             {"docs"},
	"metrics":        {"internal/budget", "store", "peerstats"},
	"bench":          {"config", "internal/duration"},
	"client":         {"internal/identity", "urls"},
	"backup":         {"internal/datadir", "internal/access", "internal/equal/verdict", "config", "fsys", "internal/machine", "raft", "raft/recovery", "raft/wal", "snapshot", "store", "v3"},
	"ctl":            {"internal/identity", "internal/v3conn", "internal/datadir", "internal/undo", "internal/migrate", "internal/keyspace", "internal/v3file", "client", "config", "backup", "internal/keyfile", "internal/audit", "internal/duration"},
	"server":         {"internal/room", "internal/datadir", "internal/past", "internal/ca", "internal/enroll", "internal/equal/verdict", "internal/tracing", "internal/voters", "internal/autobackup", "internal/sniff", "socket", "internal/beside", "internal/budget", "internal/access", "internal/equal", "internal/machine", "share", "backup", "store", "eventhistory", "auth", "v3", "fsys", "config", "snapshot", "raft", "raft/recovery", "raft/wal", "raft/transport", "tlsconfig", "httpapi", "front", "peerstats", "metrics", "discovery", "proxy", "urls", "etcdversion", "ui", "internal/audit", "internal/traffic", "internal/peer", "internal/netaddr", "internal/member/address", "internal/member/bootstrap", "internal/member/founding", "internal/member/rollcall"},
	"process":        {"config"},
	"command":        {"internal/ca", "internal/enroll", "auth", "fsys", "config", "etcdversion", "raft", "server", "bench", "process", "ctl", "internal/etcdctl3"},
	"":               {"command", "process"}, // main

	"internal/audit":   {"internal/room", "internal/traffic", "fsys"},
	"internal/traffic": {},

	"internal/machine": {"internal/audit", "internal/traffic", "eventhistory", "raft", "share", "snapshot", "store", "v3"},

	"internal/autobackup": {"internal/room", "internal/datadir", "backup", "fsys", "snapshot", "store", "v3"},
	"internal/past":       {"internal/room", "internal/datadir", "fsys", "internal/budget", "internal/machine", "raft/wal", "snapshot", "store", "v3"},

	"internal/equal":         {"internal/equal/verdict", "store", "v3"},
	"internal/equal/verdict": {"internal/datadir", "internal/datadir/durable", "fsys"},

	"internal/beside":  {"store", "v3"},
	"internal/migrate": {"internal/v3conn", "client", "config", "internal/beside"},

	"internal/access": {"auth", "store"},

	"internal/ca":     {"internal/datadir", "internal/datadir/durable", "fsys"},
	"internal/enroll": {"internal/peer", "internal/netaddr", "internal/member/address", "internal/access", "internal/ca", "auth", "config", "fsys", "store", "urls"},
	"internal/voters": {},

	"internal/budget":   {},
	"internal/rpcmeter": {"internal/budget"},
	"internal/keycount": {},
	"internal/room":     {"fsys"},
	"internal/dbfile":   {"fsys"},
	"internal/sniff":    {},
	"internal/tracing":  {},

	"internal/etcdctl3": {"backup"},
	"internal/keyfile":  {"internal/duration"},
	"internal/livecopy": {"internal/boltpage"},
	"internal/boltpage": {},

	"internal/keyspace": {"client", "internal/v3conn"},
	"internal/undo":     {"client", "internal/keyspace", "internal/duration"},
	"internal/duration": {},
	"internal/identity": {},
	"internal/v3conn":   {"internal/identity", "client", "urls"},
	"internal/v3file":   {"client", "internal/keyspace", "internal/keyfile"},

	"internal/datadir":          {},
	"internal/datadir/durable":  {"internal/datadir", "fsys"},
	"internal/netaddr":          {},
	"internal/peer":             {},
	"internal/member/address":   {"config", "store", "internal/netaddr"},
	"internal/member/founding":  {"fsys", "raft", "store", "internal/peer", "internal/datadir", "internal/datadir/durable"},
	"internal/member/bootstrap": {"backup", "config", "discovery", "fsys", "raft", "raft/recovery", "store", "internal/autobackup", "internal/beside", "internal/datadir", "internal/datadir/durable", "internal/enroll", "internal/equal/verdict", "internal/member/founding", "internal/peer"},
	"internal/member/rollcall":  {"internal/member/founding", "raft", "store", "internal/enroll", "internal/peer", "internal/member/address", "internal/member/bootstrap"},
	"packaging/inventory":       {},
}

// TestImportGraph holds the product's packages to mayImport. Tests may import more, the tests' packages anything; but the
// product never imports a package of the tests.
func TestImportGraph(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || s.extra || s.dir == "test" || strings.HasPrefix(s.dir, "test/") {
			continue
		}
		allowed, known := mayImport[s.dir]
		if !known {
			t.Errorf("%s: package %q has no row in mayImport", s.name, s.dir)
			continue
		}
		for path := range s.imports() {
			ours, isOurs := strings.CutPrefix(path, module+"/")
			if isOurs && !slices.Contains(allowed, ours) {
				t.Errorf("%s imports %s, which the import graph does not allow", s.name, path)
			}
		}
	}
}

// TestEngineAlias: the engine is imported as etcdraft everywhere, so that raft is always our package.
func TestEngineAlias(t *testing.T) {
	for _, s := range sources(t) {
		if name, used := s.imports()["go.etcd.io/raft/v3"]; used && name != "etcdraft" {
			t.Errorf("%s imports the engine as %q instead of etcdraft", s.name, name)
		}
	}
}

// deterministic are the packages that have to do the same on every member: time reaches them inside commands.
var deterministic = []string{"tree", "ttl", "store", "internal/voters"}

// TestStateMachineIsDeterministic: no clock, no goroutine, no chance, no I/O in the state machine.
func TestStateMachineIsDeterministic(t *testing.T) {
	forbidden := []string{"math/rand", "math/rand/v2", "crypto/rand", "os", "net", "syscall", "path/filepath"}
	clock := []string{"Now", "Since", "Until", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Sleep"}
	for _, s := range sources(t) {
		if s.test || !slices.Contains(deterministic, s.dir) {
			continue
		}
		for path := range s.imports() {
			if slices.Contains(forbidden, path) {
				t.Errorf("%s imports %s", s.name, path)
			}
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				t.Errorf("%s:%d starts a goroutine", s.name, s.line(n))
			case *ast.CallExpr:
				if name, ok := callOf(n, "time"); ok && slices.Contains(clock, name) {
					t.Errorf("%s:%d calls time.%s", s.name, s.line(n), name)
				}
			}
			return true
		})
	}
}

// callOf returns the function's name if the call is of the form pkg.Name(...).
func callOf(call *ast.CallExpr, pkg string) (string, bool) {
	sel, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", false
	}
	x, ok := sel.X.(*ast.Ident)
	return sel.Sel.Name, ok && x.Name == pkg
}
