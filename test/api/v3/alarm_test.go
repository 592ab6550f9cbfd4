package v3

import (
	"errors"
	"net/http"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func raise(t *testing.T, c *clientv3.Client, alarm pb.AlarmType) (*pb.AlarmResponse, error) {
	request := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: alarm}
	return pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(server.Context(t), request)
}

// TestRaisedAlarms: an alarm that a client raises holds on every member, across a restart, until it
// is disarmed.
func TestRaisedAlarms(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c, ctx := three(t), server.Context(t)
	followers := c.Without(c.AwaitLeader())
	raiser, other := content.Connect(t, followers[0].Endpoint), followers[1]
	for alarm, refusal := range map[pb.AlarmType]error{
		pb.AlarmType_NOSPACE: rpctypes.ErrNoSpace, pb.AlarmType_CORRUPT: rpctypes.ErrCorrupt,
	} {
		if r, err := raise(t, raiser, alarm); err != nil || len(r.Alarms) != 1 {
			t.Fatalf("raising %v: %v, %v", alarm, r, err)
		}
		other.Stop()
		other.Start()
		client := content.Connect(t, other.Endpoint)
		if r, err := client.AlarmList(ctx); err != nil || len(r.Alarms) != 1 || r.Alarms[0].Alarm != alarm {
			t.Errorf("the list with %v: %v, %v", alarm, r, err)
		}
		expectPage(t, other, "/health", http.StatusServiceUnavailable, "ALARM "+alarm.String())
		expectPage(t, other, "/health?exclude="+alarm.String(), http.StatusOK, "true")
		for range 2 {
			if _, err := client.Put(ctx, "a", "1"); !errors.Is(err, refusal) {
				t.Errorf("a put with %v: %v", alarm, err)
			}
		}
		if _, err := client.Get(ctx, "a"); err != nil {
			t.Errorf("a read with %v: %v", alarm, err)
		}
		if r, err := client.AlarmDisarm(ctx, &clientv3.AlarmMember{}); err != nil || len(r.Alarms) != 1 {
			t.Errorf("disarming %v: %v, %v", alarm, r, err)
		}
		expectPage(t, other, "/health", http.StatusOK, `{"health": "true"}`)
		if _, err := raiser.Put(ctx, "a", "1"); err != nil {
			t.Errorf("a put after %v: %v", alarm, err)
		}
	}
	if _, err := raise(t, raiser, 7); status.Code(err) != codes.InvalidArgument {
		t.Errorf("an unknown alarm: %v", err)
	}
	sameKeys(t, c)
}

// TestAlarmHoldsSharedKeys: the v2 API is no way around an alarm, and its other keys are not affected.
func TestAlarmHoldsSharedKeys(t *testing.T) {
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Size: 1, Binary: cluster.At(t, "")}).Members()[0]
	server.Pando(t, "--endpoints", m.Endpoint, "share", "/both")
	if _, err := raise(t, content.Connect(t, m.Endpoint), pb.AlarmType_NOSPACE); err != nil {
		t.Fatal(err)
	}
	if a, err := m.Put("/both/a", "1"); err == nil {
		t.Errorf("a shared key was written: %v", a)
	}
	m.MustPut("/other", "1")
}
