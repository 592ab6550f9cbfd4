//go:build long

package history

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

func TestAnonymousProbeOfAShareIsNotRecorded(t *testing.T) {
	t.Parallel()
	_, guest := start(t, "")
	guest.do(2, "PUT /v2/shares/app")
	root, _ := guest.restrict()
	c, marked := guest.v3(), metadata.AppendToOutgoingContext(t.Context(), "pando-probe", "true")
	root.pando("ls", "/app")
	root.pando("get", "/app/a")
	_, _ = c.Get(marked, "/app/probe", clientv3.WithKeysOnly(), clientv3.WithLimit(1))
	_, _ = c.Get(t.Context(), "/app/read")
	root.wantRefusals("v3 refused /app/read")
}

func TestProbeMarkSilencesOnlyProbes(t *testing.T) {
	t.Parallel()
	_, guest := start(t, "")
	guest.pando("user", "add", "root:r", "--v3")
	guest.pando("user", "add", "ann:a", "--v3")
	guest.pando("auth", "enable", "--v3")
	ann, marked := guest.as("ann:a").v3(), metadata.AppendToOutgoingContext(t.Context(), "pando-probe", "true")
	_, _ = ann.Get(marked, "probe", clientv3.WithKeysOnly(), clientv3.WithLimit(1))
	guest.as("root:r").wantRefusals("v3 refused probe ann")
	_, _ = ann.Txn(marked).Then(clientv3.OpDelete("a")).Commit()
	_, _ = ann.AuthDisable(marked) // only ann's first warning of the minute is logged
	guest.as("root:r").status("", "permission denied  .*user=ann method=.*/AuthDisable")
}
