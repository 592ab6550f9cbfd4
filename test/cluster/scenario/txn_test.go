//go:build long

package scenario

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pando/internal/backup"
	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/keys"
	"pando/test/harness/server"
)

// recall starts a client that reads earlier states and backups of random members for the checker.
// Neither may have a part of a transaction.
func (r *rig) recall(seed uint64) {
	random, members := rand.New(rand.NewPCG(seed, 0)), r.c.Members()
	file := filepath.Join(r.t.TempDir(), "backup")
	record := func(route string, read func(*cluster.Member, *history.Op) bool) {
		o := &history.Op{Kind: history.Recall, Route: route, Key: r.dir + "/keys", Call: r.Now()}
		o.Shown = map[string]history.Version{}
		if read(members[random.IntN(len(members))], o) {
			o.Return = r.Now()
			r.History.Add(o)
		}
	}
	r.repeat(et/2, func(int) {
		record("the past", func(m *cluster.Member, o *history.Op) bool { return readPast(m, o, random) })
		record("a backup", func(m *cluster.Member, o *history.Op) bool { return r.readBackup(m, o, file) })
	})
}

// readPast reads the state at one of the last 1,000 indexes.
func readPast(m *cluster.Member, o *history.Op, random *rand.Rand) bool {
	a, err := m.Do(rt, http.MethodGet, keys.Path(o.Key), nil)
	if err != nil || !a.OK() {
		return false
	}
	index := a.Index - random.Uint64N(min(a.Index, 1000))
	a, err = m.Do(rt, http.MethodGet, fmt.Sprint("/v2/past/keys", o.Key, "?index=", index), nil)
	if err != nil || !a.OK() {
		return false
	}
	o.Index = a.Index
	a.Node.Leaves(func(n *keys.Node) { o.Shown[n.Key] = history.Version{Value: n.Value} })
	return true
}

func (r *rig) readBackup(m *cluster.Member, o *history.Op, file string) bool {
	reply, err := m.Request(rt, http.MethodGet, "/v2/snapshot", "")
	if err != nil || reply.Status != http.StatusOK || os.WriteFile(file, reply.Body, 0o600) != nil {
		return false
	}
	found, _, err := backup.ReadKeys(file, false, func(key string) bool { return strings.HasPrefix(key, o.Key+"/") })
	if err != nil {
		r.t.Errorf("a backup of %v: %v", m, err)
		return false
	}
	for _, k := range found {
		o.Shown[k.Name] = history.Version{Value: k.Value}
	}
	o.Index, err = strconv.ParseUint(reply.Header.Get("X-Etcd-Index"), 10, 64)
	return err == nil
}

// awaitTransactions demands that transactions still work, and that recall has read by both routes.
func (r *rig) awaitTransactions() {
	goal := r.Transactions() + 10
	server.Until(r.t, "more transactions", func() bool { return r.Transactions() >= goal })
	for _, route := range []string{"the past", "a backup"} {
		server.Until(r.t, route, func() bool { return r.Routes(nil)[route] })
	}
}

// sameTag expects members with the same tree to agree on the tag, which a transaction can compare.
func (r *rig) sameTag() {
	tags := map[string]bool{}
	for _, m := range r.c.Members() {
		tags[server.Do(r.t, m.Endpoint, http.MethodGet, keys.Path(r.dir, "tag", "true")).Header.Get("ETag")] = true
	}
	if len(tags) > 1 || tags[""] {
		r.t.Errorf("the members have the tags %v", tags)
	}
}
