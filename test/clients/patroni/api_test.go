//go:build long

package patroni

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

const (
	// leaderKey is where Patroni keeps the leader's name.
	leaderKey = "/service/pando/leader"
	// refreshed is by how much the end of the key moves at least when it is refreshed, which Patroni does every two seconds.
	// The ends that v3 tells are off by up to a second.
	refreshed = 1500 * time.Millisecond
)

// api is what Patroni uses of Pando, as seen by Patroni's user.
type api interface {
	// name is that of its section in Patroni's configuration.
	name() string
	// leader reads the leader's key. It ends at some time, unless it is refreshed.
	leader() (name string, ends time.Time, err error)
	// enableAuth shuts out everybody but Patroni.
	enableAuth()
}

// etcdctl runs its commands on any of the Pandos.
func etcdctl(t *testing.T, pandos *cluster.Cluster, version string, commands ...string) {
	t.Helper()
	endpoints := "--endpoints=" + strings.Join(cluster.Endpoints(pandos.Members()), ",")
	for _, command := range commands {
		server.RealEtcdctl(t, version, strings.Fields(endpoints+" "+command)...)
	}
}

// v2 implements api with /v2/keys.
type v2 struct {
	t      *testing.T
	pandos *cluster.Cluster
}

func (v2) name() string { return "etcd" }

func (a v2) leader() (name string, ends time.Time, err error) {
	for _, p := range a.pandos.Members() {
		if name, ends, err = a.ask(p); err == nil {
			return name, ends, nil
		}
	}
	return "", time.Time{}, err
}

// ask reads the leader's key from one Pando.
func (a v2) ask(p *cluster.Member) (name string, ends time.Time, err error) {
	text, err := server.FetchOK(client, http.MethodGet, p.Endpoint+"/v2/keys"+leaderKey, "",
		"Authorization", server.BasicAuth("patroni:secret"))
	if err != nil {
		return "", ends, err
	}
	var answer struct {
		Node struct {
			Value      string
			Expiration time.Time
		}
	}
	err = json.Unmarshal([]byte(text), &answer)
	return answer.Node.Value, answer.Node.Expiration, err
}

func (a v2) enableAuth() {
	a.t.Helper()
	etcdctl(a.t, a.pandos, "2",
		"user add root:secret",
		"role add patroni",
		"role grant patroni --path /service/* --readwrite",
		"user add patroni:secret",
		"user grant patroni --roles patroni",
		"auth enable",
		"-u root:secret role remove guest")
	for _, p := range a.pandos.Members() { // a follower learns of it a moment later
		server.Until(a.t, p.Name+" refuses a read without a password", func() bool {
			answer, err := p.Do(cluster.Request, http.MethodGet, "/v2/keys"+leaderKey, nil)
			return err == nil && answer.Status == http.StatusUnauthorized
		})
	}
}

// v3 implements api with the v3 API.
type v3 struct {
	t      *testing.T
	pandos *cluster.Cluster
	client *clientv3.Client
}

func newV3(t *testing.T, pandos *cluster.Cluster) *v3 {
	t.Helper()
	a := &v3{t: t, pandos: pandos}
	a.connect("")
	t.Cleanup(func() { _ = a.client.Close() })
	return a
}

// connect makes a client of a user.
func (a *v3) connect(user string) {
	a.t.Helper()
	var err error
	a.client, err = clientv3.New(clientv3.Config{
		Endpoints: cluster.Endpoints(a.pandos.Members()), Username: user, Password: "secret", Logger: zap.NewNop(),
	})
	if err != nil {
		a.t.Fatal(err)
	}
}

func (*v3) name() string { return "etcd3" }

func (a *v3) leader() (name string, ends time.Time, err error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), client.Timeout)
	defer cancel()
	found, err := a.client.Get(ctx, leaderKey)
	if err != nil {
		return "", ends, err
	}
	if len(found.Kvs) == 0 {
		return "", ends, errors.New("there is no key")
	}
	lease, err := a.client.TimeToLive(ctx, clientv3.LeaseID(found.Kvs[0].Lease))
	if err != nil {
		return "", ends, err
	}
	return string(found.Kvs[0].Value), time.Now().Add(time.Duration(lease.TTL) * time.Second), nil
}

func (a *v3) enableAuth() {
	a.t.Helper()
	etcdctl(a.t, a.pandos, "3",
		"user add root:secret",
		"user grant-role root root",
		"role add patroni",
		"role grant-permission patroni --prefix=true readwrite /service/",
		"user add patroni:secret",
		"user grant-role patroni patroni",
		"auth enable")
	if _, err := a.client.Get(a.t.Context(), leaderKey); !errors.Is(err, rpctypes.ErrUserEmpty) {
		a.t.Fatalf("without a password: %v", err)
	}
	_ = a.client.Close()
	a.connect("patroni")
}
