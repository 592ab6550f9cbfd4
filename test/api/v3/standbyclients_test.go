package v3

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestClientsMoveOnFromAStandby: each release of etcd's client knows only its own code for the refusal.
func TestClientsMoveOnFromAStandby(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	voter := c.Members()[0]
	standby, _ := addStandby(t, c, voter)
	const runs = 8 // a client begins at either endpoint

	conn := content.Dial(t, standby.Endpoint, nil)
	for version, want := range map[string]codes.Code{
		"": codes.Unavailable, "3.4": codes.Unavailable, "3.5": codes.Unavailable,
		"3.6": codes.FailedPrecondition, "3.10": codes.FailedPrecondition,
	} {
		ctx := metadata.AppendToOutgoingContext(server.Context(t), rpctypes.MetadataClientAPIVersionKey, version)
		watch, err := pb.NewWatchClient(conn).Watch(ctx)
		must.Succeed(t, err)
		for _, err := range []error{second(watch.Recv()), second(pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("k")}))} {
			if got := status.Convert(err); got.Code() != want || got.Message() != "etcdserver: rpc not supported for learner" {
				t.Errorf("a client of version %q gets %v", version, err)
			}
		}
	}
	code, text := server.Post(t, standby.Endpoint+"/v3/kv/put", `{"key":"aw=="}`)
	if code != http.StatusServiceUnavailable || !strings.Contains(text, `"code":14`) {
		t.Errorf("JSON gets %d %s", code, text)
	}

	repeat := func(t *testing.T, etcdctl string, commands ...string) {
		for _, command := range commands {
			for range runs {
				cmd := exec.CommandContext(server.Context(t), etcdctl, strings.Fields(command)...)
				cmd.Env = append(os.Environ(), "ETCDCTL_API=3", "ETCDCTL_ENDPOINTS="+standby.Endpoint+","+voter.Endpoint)
				cmd.Env = append(cmd.Env, server.PatientEtcdctl...)
				must.Output(t, cmd)
			}
		}
	}
	t.Run("3.4", func(t *testing.T) {
		need.Test(t, need.Program("etcdctl"))
		repeat(t, "etcdctl", "get k", "lease grant 60") // it repeats no put, at etcd's learner either
	})
	t.Run("3.5", func(t *testing.T) {
		repeat(t, filepath.Join(filepath.Dir(need.Etcd35(t)), "etcdctl"), "put k v", "get k", "lease grant 60")
	})
	t.Run("3.7", func(t *testing.T) {
		client := content.Connect(t, standby.Endpoint, voter.Endpoint)
		for range runs {
			must.Return(t)(client.Put(server.Context(t), "k", "v"))
		}
	})
	t.Run("Pando", func(t *testing.T) {
		must.Output(t, server.Etcdctl(t, "--endpoints", standby.Endpoint+","+voter.Endpoint, "put", "k", "v"))
	})
}
