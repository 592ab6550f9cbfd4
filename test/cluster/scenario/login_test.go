//go:build long

package scenario

import (
	"errors"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

func TestLaggingMemberRefusesAnExpiredToken(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 5, Insist: true, Args: []string{"--auth-token-ttl=1", "--bcrypt-cost=4"}})
	leader, ctx := c.AwaitLeader(), t.Context()
	client, lagging := content.Connect(t, leader.Endpoint), c.Without(leader)[:2]
	must.Return(t)(client.UserAdd(ctx, "root", "secret"))
	must.Return(t)(client.UserGrantRole(ctx, "root", "root"))
	must.Return(t)(client.AuthEnable(ctx))
	login := func() (token string) {
		server.Eventually(t, "a login", func() error {
			r, err := client.Authenticate(ctx, "root", "secret")
			token = (*pb.AuthenticateResponse)(r).GetToken()
			return err
		})
		return token
	}

	lagging[0].Pause()
	c.Isolate(lagging[1])
	old := login()
	timing.Hold(5 * time.Second)
	for i, back := range []func(){lagging[0].Resume, c.Heal} {
		back()
		kv := pb.NewKVClient(content.Connect(t, lagging[i].Endpoint).ActiveConnection())
		read := func(token string) error {
			_, err := kv.Range(metadata.AppendToOutgoingContext(ctx, "token", token), &pb.RangeRequest{Key: []byte("k")})
			return err
		}
		server.Until(t, "a refusal of the expired token", func() bool {
			err := read(old)
			if err == nil {
				t.Fatalf("%v accepts the expired token", lagging[i])
			}
			return errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken)
		})
		server.Eventually(t, "a read with a fresh token", func() error { return read(login()) })
	}
}
