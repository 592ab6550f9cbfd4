package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

const module = "pando"

// mayImport is the import graph of the product: each package with those of ours that it may import. Whoever adds a package
// adds a row, and whoever adds to a row has a reason that docs/dev/architecture.md gives.
var mayImport = map[string][]string{
	"":     {"command", "process"},
	"auth": {"store"},
	"backup": {
		"config", "fsys", "internal/cluster/integrity/consistency/verdict", "internal/guard/access",
		"internal/host/datadir", "internal/host/durable", "internal/host/memory", "internal/host/scratch",
		"internal/member/machine", "internal/member/txn", "internal/v3db", "raft", "raft/recovery",
		"raft/wal", "snapshot", "store",
	},
	"bench": {"config", "internal/cli/output", "internal/host/duration", "internal/host/wait"},
	"client": {
		"internal/endpoint/doubt", "internal/endpoint", "internal/endpoint/identity", "internal/host/decoding", "internal/host/wait", "urls",
	},
	"command": {
		"auth", "bench", "config", "ctl", "etcdversion", "fsys", "internal/cli/etcdctl3",
		"internal/cli/localmember", "internal/cli/output", "internal/cli/tasks",
		"internal/cluster/peer", "internal/cluster/start/ca", "internal/cluster/start/enroll",
		"internal/endpoint", "internal/endpoint/doubt", "internal/history/offsite", "internal/host",
		"internal/host/wait", "process", "raft", "server",
	},
	"config": {
		"etcdversion", "internal/host/datadir", "internal/host/duration", "internal/host/netaddr",
		"urls",
	},
	"ctl": {
		"backup", "client", "config", "internal/cli/keyfile", "internal/cli/keyspace",
		"internal/cli/localmember", "internal/cli/migrate", "internal/cli/output", "internal/cli/spill",
		"internal/cli/tasks", "internal/cli/undo", "internal/cli/v3conn", "internal/cli/v3file",
		"internal/cluster/start/enroll", "internal/endpoint", "internal/endpoint/doubt",
		"internal/endpoint/identity", "internal/history/audit", "internal/history/offsite",
		"internal/host/datadir", "internal/host/duration", "internal/host/scratch", "internal/host/wait",
	},
	"discovery":    {"client", "config", "internal/host/wait", "urls"},
	"docs":         {},
	"etcdversion":  {},
	"eventhistory": {},
	"front": {
		"internal/host/memory", "internal/host/wait", "internal/ports/ability",
		"internal/ports/inbox", "socket",
	},
	"fsys":          {"internal/host/datadir"},
	"fsys/fsystest": {"fsys"},
	"httpapi": {
		"auth", "etcdversion", "eventhistory", "internal/cluster/compat", "internal/cluster/peer",
		"internal/guard/access", "internal/guard/budget", "internal/guard/turns",
		"internal/history/audit", "internal/history/past", "internal/history/tracing",
		"internal/history/traffic", "internal/host/duration", "internal/host/memory",
		"internal/member/clock", "internal/member/outcome", "internal/member/txn",
		"internal/ports/ability", "internal/ports/framing", "jsonstring", "peerstats", "share",
		"slowlog", "store", "urls",
	},
	"internal/cli/etcdctl3": {"backup", "internal/cli/localmember", "internal/cluster/start/ca"},
	"internal/cli/keyfile":  {"client", "internal/cli/spill", "internal/host/duration"},
	"internal/cli/keyspace": {
		"client", "internal/cli/spill", "internal/cli/v3conn", "internal/host/decoding",
		"internal/host/wait", "store", "tree",
	},
	"internal/cli/localmember": {
		"config", "internal/cluster/start/ca", "internal/cluster/start/enroll",
		"internal/host/netaddr", "urls",
	},
	"internal/cli/migrate": {
		"client", "config", "internal/cli/v3conn", "internal/cluster/compat/etcd3",
		"internal/endpoint", "internal/endpoint/identity",
	},
	"internal/cli/output": {"internal/history/audit"},
	"internal/cli/spill":  {"client"},
	"internal/cli/tasks":  {},
	"internal/cli/undo": {
		"client", "internal/cli/keyspace", "internal/host/duration", "internal/host/wait",
	},
	"internal/cli/v3conn":        {"internal/endpoint", "client", "internal/endpoint/doubt", "internal/endpoint/identity", "internal/host/wait", "urls"},
	"internal/cli/v3file":        {"client", "internal/cli/keyfile", "internal/cli/keyspace"},
	"internal/cluster/admission": {},
	"internal/cluster/compat":    {"store"},
	"internal/cluster/compat/etcd3": {
		"config", "internal/cluster/compat", "internal/cluster/peer", "internal/host/wait",
		"internal/member/outcome", "internal/v3db", "store",
	},
	"internal/cluster/compat/takeover": {
		"config", "internal/cluster/compat", "internal/guard/access", "internal/host/wait", "store",
	},
	"internal/cluster/integrity/consistency": {
		"internal/cluster/compat", "internal/cluster/integrity/consistency/verdict",
		"internal/cluster/peer", "internal/host/wait", "internal/v3db", "store",
	},
	"internal/cluster/integrity/consistency/verdict": {
		"internal/host", "internal/host/datadir", "internal/host/durable",
	},
	"internal/cluster/integrity/fork": {
		"fsys", "internal/cluster/peer", "internal/host/datadir", "internal/host/durable",
		"internal/host/room", "internal/host/wait", "internal/v3db", "raft/wal", "snapshot",
	},
	"internal/cluster/integrity/repair": {
		"config", "fsys", "internal/cluster/compat", "internal/cluster/integrity/consistency/verdict",
		"internal/cluster/integrity/repair/rules", "internal/cluster/peer",
		"internal/cluster/start/address", "internal/history/audit", "internal/history/traffic",
		"internal/host", "internal/host/datadir", "internal/host/durable", "internal/host/room",
		"internal/host/wait", "internal/member/changes", "raft", "raft/transport", "raft/wal",
		"store",
	},
	"internal/cluster/integrity/repair/rules": {"internal/cluster/peer"},
	"internal/cluster/integrity/scrub": {
		"fsys", "internal/host", "internal/host/datadir", "internal/host/durable",
		"internal/host/wait", "internal/member", "raft/wal", "store",
	},
	"internal/cluster/peer":          {"internal/cluster/admission", "internal/host/wait"},
	"internal/cluster/start/address": {"config", "internal/host/netaddr", "store"},
	"internal/cluster/start/bootstrap": {
		"backup", "config", "discovery", "fsys", "internal/cluster/compat/etcd3",
		"internal/cluster/integrity/consistency/verdict", "internal/cluster/integrity/repair",
		"internal/cluster/peer", "internal/cluster/start/ca", "internal/cluster/start/enroll",
		"internal/cluster/start/founding", "internal/history/autobackup", "internal/history/offsite",
		"internal/host/datadir", "internal/host/wait", "internal/v3db", "raft", "raft/recovery",
		"raft/wal", "store", "tlsconfig",
	},
	"internal/cluster/start/ca": {"internal/host", "internal/host/datadir", "internal/host/durable"},
	"internal/cluster/start/enroll": {
		"auth", "config", "fsys", "internal/cluster/integrity/repair",
		"internal/cluster/integrity/repair/rules", "internal/cluster/peer",
		"internal/cluster/start/address", "internal/cluster/start/ca", "internal/endpoint",
		"internal/guard/access", "internal/history/audit", "internal/history/traffic",
		"internal/host", "internal/host/durable", "internal/host/netaddr", "internal/host/wait",
		"internal/member/changes", "metrics", "store", "urls",
	},
	"internal/cluster/start/founding": {
		"fsys", "internal/cluster/compat", "internal/cluster/peer", "internal/host/datadir",
		"internal/host/durable", "raft", "store",
	},
	"internal/cluster/start/rollcall": {
		"config", "internal/cluster/admission", "internal/cluster/peer",
		"internal/cluster/start/address", "internal/cluster/start/bootstrap",
		"internal/cluster/start/enroll", "internal/cluster/start/founding", "internal/host/wait",
		"raft", "store",
	},
	"internal/cluster/status": {
		"config", "etcdversion", "internal/cluster/compat", "internal/cluster/integrity/consistency",
		"internal/cluster/peer", "internal/cluster/start/ca", "internal/cluster/start/enroll",
		"internal/guard/access", "internal/guard/quota", "internal/history/autobackup",
		"internal/history/offsite", "internal/host/room", "internal/host/wait", "internal/member",
		"internal/member/clock", "internal/member/links", "internal/member/v3gate", "metrics",
		"peerstats", "raft", "store",
	},
	"internal/cluster/voters":    {},
	"internal/endpoint":          {"urls"},
	"internal/endpoint/doubt":    {},
	"internal/endpoint/identity": {"internal/endpoint"},
	"internal/guard/access":      {"auth", "internal/cluster/compat", "internal/guard/turns", "store"},
	"internal/guard/budget":      {"internal/host/wait"},
	"internal/guard/quota":       {"internal/host/memory", "internal/member/txn", "store", "tree"},
	"internal/guard/rpcmeter":    {"internal/guard/budget", "internal/host/wait"},
	"internal/guard/turns":       {},
	"internal/history/audit": {
		"fsys", "internal/cluster/peer", "internal/history/traffic", "internal/host/room",
		"internal/host/wait", "store",
	},
	"internal/history/autobackup": {
		"backup", "fsys", "internal/cluster/integrity/consistency/verdict", "internal/host/datadir",
		"internal/host/room", "internal/host/wait", "internal/member", "internal/v3db", "snapshot",
		"store",
	},
	"internal/history/offsite": {
		"backup", "config", "fsys", "internal/cluster/peer", "internal/cluster/start/ca",
		"internal/history/autobackup", "internal/host", "internal/host/datadir",
		"internal/host/duration", "internal/host/room", "internal/host/wait", "internal/v3db",
		"raft/recovery", "raft/wal", "store",
	},
	"internal/history/past": {
		"fsys", "internal/cluster/peer", "internal/guard/budget", "internal/host/datadir",
		"internal/host/room", "internal/host/wait", "internal/member/machine", "internal/v3db",
		"raft/wal", "snapshot", "store",
	},
	"internal/history/tracing": {},
	"internal/history/traffic": {"internal/host/wait"},
	"internal/host":            {"fsys"},
	"internal/host/cpu":        {},
	"internal/host/datadir":    {},
	"internal/host/decoding":   {},
	"internal/host/durable":    {"fsys", "internal/host/datadir"},
	"internal/host/duration":   {},
	"internal/host/memory":     {},
	"internal/host/netaddr":    {},
	"internal/host/room":       {"fsys"},
	"internal/host/scratch":    {},
	"internal/host/wait":       {},
	"internal/member": {
		"config", "eventhistory", "internal/cluster/compat", "internal/cluster/voters",
		"internal/guard/access", "internal/guard/quota", "internal/history/audit",
		"internal/history/traffic", "internal/host", "internal/host/datadir", "internal/host/room",
		"internal/host/wait", "internal/member/machine", "internal/member/outcome",
		"internal/member/txn", "internal/v3db", "metrics", "raft", "raft/recovery", "raft/wal", "share",
		"snapshot", "store",
	},
	"internal/member/changes": {
		"config", "internal/cluster/compat", "internal/cluster/peer", "internal/cluster/voters",
		"internal/guard/access", "internal/guard/turns", "internal/history/audit",
		"internal/history/traffic", "internal/host", "internal/host/wait", "internal/member",
		"internal/member/outcome", "raft", "raft/transport", "store",
	},
	"internal/member/clock": {
		"internal/cluster/peer", "internal/host", "internal/host/wait", "internal/member/outcome",
		"raft", "store",
	},
	"internal/member/housekeeping": {
		"internal/cluster/compat", "internal/history/traffic", "internal/host/wait",
		"internal/member", "internal/member/clock", "internal/v3db", "raft", "store",
	},
	"internal/member/leaderless": {"internal/host/wait"},
	"internal/member/links": {
		"internal/cluster/compat", "internal/cluster/peer", "internal/cluster/start/address",
		"internal/cluster/start/founding", "internal/guard/turns", "internal/host",
		"internal/host/wait", "internal/member", "peerstats", "raft", "raft/transport", "snapshot",
		"store", "tlsconfig",
	},
	"internal/member/machine": {
		"eventhistory", "internal/cluster/compat", "internal/history/audit",
		"internal/history/traffic", "internal/host/datadir", "internal/member/txn", "internal/v3db",
		"raft", "raft/recovery", "share", "snapshot", "store",
	},
	"internal/member/outcome": {},
	"internal/member/txn":     {"eventhistory", "store"},
	"internal/member/v3gate": {
		"auth", "etcdversion", "internal/cluster/compat", "internal/cluster/peer",
		"internal/guard/access", "internal/host/datadir", "internal/host/wait", "internal/member",
		"internal/member/outcome", "raft", "store",
	},
	"internal/ports": {
		"config", "front", "fsys", "httpapi", "internal/cluster/start/ca",
		"internal/cluster/start/enroll", "internal/cluster/voters", "internal/guard/access",
		"internal/guard/budget", "internal/guard/rpcmeter", "internal/host", "internal/host/datadir",
		"internal/host/netaddr", "internal/host/wait", "internal/ports/ability",
		"internal/ports/inbox", "internal/ports/sniff", "proxy", "raft/transport", "socket",
		"tlsconfig", "urls", "v3",
	},
	"internal/ports/ability": {},
	"internal/ports/framing": {"internal/guard/budget"},
	"internal/ports/inbox":   {},
	"internal/ports/sniff":   {},
	"internal/v3db": {
		"fsys", "internal/cluster/compat", "internal/guard/quota", "internal/host/datadir",
		"internal/host/durable", "internal/host/room", "internal/host/wait", "internal/v3db/boltpage",
		"internal/v3db/dbfile", "internal/v3db/keycount", "internal/v3db/seal", "share", "snapshot",
		"store",
	},
	"internal/v3db/boltpage": {},
	"internal/v3db/dbfile":   {"fsys", "internal/host/wait", "internal/v3db/boltpage", "internal/v3db/seal"},
	"internal/v3db/keycount": {},
	"internal/v3db/livecopy": {"internal/v3db/boltpage", "internal/v3db/seal"},
	"internal/v3db/seal":     {},
	"jsonstring":             {},
	"metrics":                {"internal/guard/budget", "peerstats", "store"},
	"packaging/inventory":    {},
	"packaging/manpage":      {},
	"peerstats":              {},
	"process":                {"config"},
	"protofields":            {},
	"proxy": {
		"fsys", "internal/endpoint/identity", "internal/guard/budget", "internal/host/datadir",
		"internal/host/durable", "internal/host/wait", "internal/ports/framing", "urls",
	},
	"raft": {
		"fsys", "internal/cluster/voters", "internal/host/cpu", "internal/host/datadir",
		"internal/host/durable", "internal/host/memory", "internal/host/wait", "raft/recovery",
		"raft/wal", "snapshot",
	},
	"raft/recovery": {
		"fsys", "internal/host/datadir", "internal/host/durable", "internal/v3db/boltpage",
		"internal/v3db/livecopy", "raft/wal", "snapshot",
	},
	"raft/transport": {
		"etcdversion", "internal/cluster/admission", "internal/host", "internal/host/wait",
		"socket", "tlsconfig",
	},
	"raft/wal": {"fsys", "internal/host/datadir", "internal/host/room", "protofields"},
	"server": {
		"auth", "config", "discovery", "fsys", "httpapi", "internal/cluster/compat/etcd3",
		"internal/cluster/compat/takeover", "internal/cluster/integrity/consistency",
		"internal/cluster/integrity/fork", "internal/cluster/integrity/repair",
		"internal/cluster/integrity/repair/rules", "internal/cluster/integrity/scrub",
		"internal/cluster/peer", "internal/cluster/start/bootstrap", "internal/cluster/start/enroll",
		"internal/cluster/start/rollcall", "internal/cluster/status", "internal/guard/access",
		"internal/guard/budget", "internal/guard/quota", "internal/history/audit",
		"internal/history/autobackup", "internal/history/offsite", "internal/history/past",
		"internal/history/tracing", "internal/history/traffic", "internal/host",
		"internal/host/datadir", "internal/host/memory", "internal/host/wait", "internal/member",
		"internal/member/changes", "internal/member/clock", "internal/member/housekeeping",
		"internal/member/leaderless", "internal/member/links", "internal/member/machine",
		"internal/member/outcome", "internal/member/txn", "internal/member/v3gate", "internal/ports",
		"internal/ports/ability", "internal/v3db", "metrics", "proxy", "raft", "store", "tlsconfig",
		"ui", "v3",
	},
	"share": {
		"eventhistory", "internal/cluster/compat", "internal/member/txn", "store",
	},
	"slowlog":  {},
	"snapshot": {"fsys", "protofields"},
	"socket":   {},
	"store":    {"eventhistory", "jsonstring", "tree", "ttl"},
	"tlsconfig": {
		"fsys", "internal/host/datadir", "internal/host/durable", "internal/host/wait",
		"internal/ports/ability",
	},
	"tree": {},
	"ttl":  {},
	"ui":   {"docs"},
	"urls": {},
	"v3": {
		"auth", "internal/cluster/compat", "internal/guard/access", "internal/guard/budget",
		"internal/guard/rpcmeter", "internal/guard/turns", "internal/history/audit",
		"internal/history/tracing", "internal/history/traffic", "internal/host/wait",
		"internal/member/leaderless", "internal/member/outcome", "internal/ports/framing",
		"internal/v3db", "share", "slowlog", "store", "urls",
	},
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
var deterministic = []string{"tree", "ttl", "store", "internal/cluster/voters"}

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
