package access

import (
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

const (
	inImage      = "PANDO_DEFAULT_DATA_DIR=/data"
	rootPassword = "ETCD_ROOT_PASSWORD=secret"
)

func TestImageFoundsNoOpenClusterWithBitnamisPassword(t *testing.T) {
	t.Parallel()
	o := server.Options{Dir: t.TempDir() + "/data"}
	for _, variable := range []string{rootPassword, "ETCD_ROOT_PASSWORD_FILE=/run/secret"} {
		o.Env = []string{inImage, variable}
		server.Launch(t, o).Exits(t, 1, "would start a new cluster without any")
	}

	// Bitnami's scripts run outside Pando's image.
	o.Env = []string{rootPassword}
	g, file := start(t, o), t.TempDir()+"/backup"
	g.want(201, stranger, "PUT /v2/keys/a value=1")
	g.ok(g.pando("backup", file))
	g.ok(nil, g.Stop())

	restored := t.TempDir() + "/data"
	server.Pando(t, "restore", file, "--data-dir", restored)
	for _, dir := range []string{o.Dir, restored} {
		start(t, server.Options{Dir: dir, Env: []string{inImage, rootPassword}}).want(200, stranger, "GET /v2/keys/a")
	}
	start(t, server.Options{Env: []string{inImage, "ETCD_ROOT_PASSWORD="}})
}

func TestLateAndEmptiedMembersStartWithBitnamisPassword(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3, Direct: true})
	all := c.Members()
	all[0].Launch()
	all[1].Launch()
	c.AwaitReady(all[:2]...)

	late := all[2]
	late.Env = []string{inImage, rootPassword}
	late.Start()
	late.Stop()
	late.Wipe()
	late.Start("--repair")
}
