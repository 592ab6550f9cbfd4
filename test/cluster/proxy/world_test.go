package proxy

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// impatience is how long an impatient client waits. etcdctl waits for about as long.
const impatience = 1100 * time.Millisecond

// world is three voters and a standby, each behind a relay, and a proxy with the default settings.
type world struct {
	*cluster.Cluster
	t       *testing.T
	standby *cluster.Member
	relays  map[*cluster.Member]*relay
	byID    map[string]*cluster.Member
	proxy   *server.Server
	http    *http.Client
	rpc     *grpc.ClientConn // to the proxy, without retries
	lease   clientv3.LeaseID // lasts, and does not hold the lock
}

func newWorld(t *testing.T, binary cluster.Binary) *world {
	o := cluster.Options{Size: 3, Binary: binary}
	if binary.Kind != cluster.Pando {
		o.Args = []string{"--strict-reconfig-check=false"} // or etcd adds no member in its first five seconds
	}
	c := cluster.New(t, o)
	w := &world{
		Cluster: c, t: t, http: server.HTTPClient(nil),
		relays: map[*cluster.Member]*relay{}, byID: map[string]*cluster.Member{},
	}
	voters, peers := c.Members(), c.InitialCluster()
	w.standby = c.Spare()
	for _, m := range append(voters, w.standby) {
		r := &relay{address: server.FreeAddr(t), target: strings.TrimPrefix(m.Endpoint, "http://")}
		r.open(t)
		t.Cleanup(r.close)
		w.relays[m], m.Args = r, []string{"--advertise-client-urls", "http://" + r.address}
	}
	c.StartAll()
	direct := content.Connect(t, voters[0].Endpoint)
	server.Eventually(t, "to add the standby", func() error {
		_, err := pb.NewClusterClient(direct.ActiveConnection()).MemberAdd(server.Context(t),
			&pb.MemberAddRequest{PeerURLs: []string{w.standby.PeerURL}, IsLearner: true})
		if strings.Contains(fmt.Sprint(err), "already exist") {
			return nil
		}
		return err
	})
	c.Added(w.standby)
	server.Until(t, "all voters list the standby", func() bool {
		return !slices.ContainsFunc(voters, func(m *cluster.Member) bool { return len(m.List()) < 4 })
	})
	w.standby.Start()
	for _, m := range c.Members() {
		w.byID[m.ID(m)] = m
		for _, voter := range voters {
			server.AwaitAnswer(t, voter.Endpoint+"/v2/members", http.StatusOK, w.relays[m].address)
		}
	}
	w.holdLock(direct)
	w.proxy = server.Start(t, server.Proxy(peers))
	w.rpc = content.Dial(t, w.proxy.Endpoint, nil)
	return w
}

// holdLock takes the lock "held" for the rest of the test, and grants a lease for those who wait.
func (w *world) holdLock(direct *clientv3.Client) {
	server.Eventually(w.t, "the lock", func() error {
		lease, err := direct.Grant(server.Context(w.t), 3600)
		if err != nil {
			return err
		}
		w.lease = lease.ID
		_, err = direct.Put(server.Context(w.t), "held/1", "")
		return err
	})
}

// send sends a request to the proxy. A status from 300 on is an error.
func (w *world) send(ctx context.Context, method, target, body string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, method, w.proxy.Endpoint+target, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if strings.HasPrefix(target, "/v2/") {
		r.Header.Set("Content-Type", server.FormType)
	}
	resp, err := w.http.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("status %d: %s", resp.StatusCode, text)
	}
	return string(text), err
}

// api is one way through the proxy. A read is plain, so every running member serves it, and returns a
// text that includes the value of the key "k". A write leaves one trace each time that it is applied.
type api struct {
	name  string
	read  func(w *world, ctx context.Context) (string, error)
	write func(w *world, ctx context.Context, id string) error
}

var (
	overV2 = api{
		name: "v2",
		read: func(w *world, ctx context.Context) (string, error) {
			return w.send(ctx, http.MethodGet, "/v2/keys/", "")
		},
		write: func(w *world, ctx context.Context, id string) error {
			return second(w.send(ctx, http.MethodPost, "/v2/keys/queue", "value="+id))
		},
	}
	overJSON = api{
		name: "JSON",
		read: func(w *world, ctx context.Context) (string, error) {
			text, err := w.send(ctx, http.MethodPost, "/v3/kv/range", `{"key":"aw==","serializable":true}`)
			_, text, _ = strings.Cut(text, `"value":"`)
			value, _ := base64.StdEncoding.DecodeString(text) // up to the closing quote
			return string(value), err
		},
		write: func(w *world, ctx context.Context, id string) error {
			key := base64.StdEncoding.EncodeToString([]byte("queue/" + id))
			return second(w.send(ctx, http.MethodPost, "/v3/kv/put", `{"key":"`+key+`"}`))
		},
	}
	overRPC = api{
		name: "gRPC",
		read: func(w *world, ctx context.Context) (string, error) {
			r, err := pb.NewKVClient(w.rpc).Range(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
			return fmt.Sprint(r.GetKvs()), err
		},
		write: func(w *world, ctx context.Context, id string) error {
			return second(pb.NewKVClient(w.rpc).Put(ctx, &pb.PutRequest{Key: []byte("queue/" + id)}))
		},
	}
	apis = []api{overV2, overJSON, overRPC}
)

func second[T any](_ T, err error) error { return err }

// used returns the member to which the proxy sends an API's requests.
func (w *world) used(a api) *cluster.Member {
	w.t.Helper()
	var self struct{ ID string }
	server.Eventually(w.t, "the proxy's member", func() error {
		if a.name != overRPC.name {
			text, err := w.send(server.Context(w.t), http.MethodGet, "/v2/stats/self", "")
			return errors.Join(err, json.Unmarshal([]byte(text), &self))
		}
		r, err := pb.NewMaintenanceClient(w.rpc).Status(server.Context(w.t), &pb.StatusRequest{})
		self.ID = fmt.Sprintf("%x", r.GetHeader().GetMemberId())
		return err
	})
	return w.byID[self.ID]
}

// steer leads all APIs to some members, by breaking each connection to the others for a moment.
func (w *world) steer(to ...*cluster.Member) {
	w.t.Helper()
	for m, r := range w.relays {
		r.breaking.Store(!slices.Contains(to, m))
		defer r.breaking.Store(false)
	}
	for _, a := range apis {
		server.Eventually(w.t, "a read over "+a.name, func() error { return second(a.read(w, server.Context(w.t))) })
	}
}

// leaveStandby leads all APIs to voters, because a standby's refusal rightly moves the proxy.
func (w *world) leaveStandby() {
	w.t.Helper()
	w.steer(w.Without(w.standby)...)
}

// publish writes a value to the key "k" of both APIs, at a member.
func (w *world) publish(at *cluster.Member, value string) {
	w.t.Helper()
	kv := pb.NewKVClient(content.Dial(w.t, at.Endpoint, nil))
	server.Eventually(w.t, "a write at "+at.Name, func() error {
		ctx, cancel := context.WithTimeout(w.t.Context(), impatience) // etcd loses a write to a leader that has gone
		defer cancel()
		if _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("k"), Value: []byte(value)}); err != nil {
			return err
		}
		return second(at.Put("/k", value))
	})
}

// poll repeats a plain read until it returns a value. The client has no timeout, so it gives the proxy no hint.
func (w *world) poll(a api, value string) {
	w.t.Helper()
	server.Eventually(w.t, a.name+" to read "+value, func() error {
		text, err := a.read(w, server.Context(w.t))
		if err == nil && !strings.Contains(text, value) {
			return fmt.Errorf("the read returns %q", text)
		}
		return err
	})
}

// healthyVoter returns a voter other than a member.
func (w *world) healthyVoter(not *cluster.Member) *cluster.Member {
	return w.Without(not, w.standby)[0]
}
