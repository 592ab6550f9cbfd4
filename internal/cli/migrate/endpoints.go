package migrate

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/cluster/etcd3"
	"pando/internal/network/endpoint"
	"pando/internal/network/peer"
	"pando/internal/network/urls"
	"pando/store/compat"
)

// asker reads from the client ports of a cluster.
type asker struct {
	cfg  client.Config
	http *http.Client
}

// listed is a member as either API lists it.
type listed struct {
	ID, Name             string
	ClientURLs, PeerURLs []string
	alarm                string // see hiddenAlarms
}

// Ask gathers the facts from a running cluster, through the first of the endpoints that answers.
func Ask(ctx context.Context, cfg client.Config) (Facts, error) {
	a := asker{cfg, endpoint.NewClient(endpoint.Options{TLS: cfg.TLS, Timeout: cfg.Timeout, Direct: true})}
	endpoint, version, err := a.version(ctx, cfg.Endpoints)
	if err != nil {
		return Facts{}, err
	}
	f := Facts{Running: true}
	if version.Cluster != "not_decided" {
		f.ClusterVersion = version.Cluster
	}
	var v2 struct{ Members []listed }
	if strings.HasPrefix(version.Server, "2.") {
		_, err = a.do(ctx, http.MethodGet, endpoint+"/v2/members", &v2)
	} else {
		v2.Members, err = a.askV3(ctx, endpoint, &f)
	}
	if err != nil {
		return f, fmt.Errorf("cannot list the members: %w", err)
	}
	var root struct{ Node struct{ Nodes []struct{} } }
	status, _ := a.do(ctx, http.MethodGet, endpoint+"/v2/keys/", &root) // the API may be off
	f.V2Keys = len(root.Node.Nodes) > 0 || status == http.StatusUnauthorized
	var auth struct{ Enabled bool }
	_, _ = a.do(ctx, http.MethodGet, endpoint+"/v2/auth/enable", &auth) // the API may be off
	f.V2Auth = auth.Enabled
	ask := v3conn.Identify(cfg)
	origin, err := ask(ctx, endpoint)
	if err != nil {
		return f, err
	}
	if len(v2.Members) == 1 { // its URL may lead to another single server, which has the same IDs
		v2.Members[0].ClientURLs = []string{endpoint}
	}
	var inside atomic.Bool
	f.Members = peer.Each(v2.Members, func(m listed) Member {
		found := Member{Name: cmp.Or(m.Name, m.ID), PeerURLs: m.PeerURLs}
		at, err := ask.Locate(ctx, m.ClientURLs, cfg.Endpoints, origin.Peer(m.ID))
		if err != nil {
			found.Unreached = err
			return found
		}
		if slices.Contains(m.ClientURLs, at) {
			inside.Store(true)
		}
		found = a.identify(ctx, found, at)
		found.Unhealthy = cmp.Or(m.alarm, found.Unhealthy)
		return found
	})
	f.Outside = !inside.Load()
	slices.SortFunc(f.Members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return f, nil
}

// version reads /version from the first endpoint that answers.
func (a asker) version(ctx context.Context, endpoints []string) (endpoint string, p etcd3.Program, err error) {
	failed := &client.UnavailableError{}
	for _, endpoint := range endpoints {
		if _, err = a.do(ctx, http.MethodGet, endpoint+"/version", &p); err == nil {
			return endpoint, p, nil
		}
		failed.Failures = append(failed.Failures, err)
	}
	return "", p, failed
}

// identify asks a member what it runs, and how it is. Only Pando has /v2/snapshot, and refuses a POST there.
func (a asker) identify(ctx context.Context, found Member, endpoint string) Member {
	_, p, err := a.version(ctx, []string{endpoint})
	if err != nil {
		found.Unreached = err
		return found
	}
	a.cfg.Endpoints = []string{endpoint}
	member, err := client.New(a.cfg)
	if err != nil {
		found.Unreached = err
		return found
	}
	found.Condition = Examine(ctx, member)
	if status, _ := a.do(ctx, http.MethodPost, endpoint+"/v2/snapshot", new(any)); status == http.StatusMethodNotAllowed {
		found.Pando = true
	} else {
		found.Version = p.Server
	}
	return found
}

func (a asker) do(ctx context.Context, method, url string, into any) (status int, err error) {
	answer, err := endpoint.Call(ctx, a.http, method, url, nil)
	if err != nil {
		return 0, err
	}
	if answer.Code != http.StatusOK {
		return answer.Code, fmt.Errorf("%s: %s", url, answer.Status)
	}
	if json.Unmarshal(answer.Body, into) != nil {
		return answer.Code, fmt.Errorf("%s: the response is not from etcd or Pando: %.60q", url, answer.Body)
	}
	return answer.Code, nil
}

// askV3 lists the members by gRPC, and adds to the facts how v3 is used. It logs in only if the list
// is not to be had otherwise, because a login is an entry in the log.
func (a asker) askV3(ctx context.Context, endpoint string, f *Facts) (members []listed, err error) {
	cfg := clientv3.Config{Endpoints: []string{endpoint}, TLS: a.cfg.TLS, Context: ctx, Logger: zap.NewNop()}
	stranger, err := clientv3.New(cfg)
	if err != nil {
		return nil, err
	}
	defer stranger.Close()
	if f.V3Auth, err = HasV3Auth(ctx, endpoint, a.cfg.TLS); err != nil {
		return nil, fmt.Errorf("cannot tell over gRPC whether authentication is on: %w. "+
			"If %s is a gateway for HTTP, give a member's own client URL", err, urls.WithoutPassword(endpoint))
	}
	if compat.IsOldEtcd(f.ClusterVersion) && !f.V3Auth {
		if err := askV3Data(ctx, stranger, f); err != nil {
			return nil, fmt.Errorf("cannot tell whether the v3 API is in use: %w", err)
		}
	}
	list, err := stranger.MemberList(ctx)
	if err != nil && f.V3Auth && a.cfg.Username != "" {
		cfg.Username, cfg.Password = a.cfg.Username, a.cfg.Password
		user, failed := clientv3.New(cfg)
		if failed != nil {
			return nil, failed
		}
		defer user.Close()
		list, err = user.MemberList(ctx)
	}
	if errors.Is(err, rpctypes.ErrUserEmpty) {
		return nil, errors.New("authentication is on: give --username")
	} else if err != nil {
		return nil, err
	}
	alarms := hiddenAlarms(ctx, stranger, f)
	for _, m := range list.Members {
		members = append(members, listed{fmt.Sprintf("%x", m.ID), m.Name, m.ClientURLs, m.PeerURLs, alarms[m.ID]})
	}
	return members, nil
}

// HasV3Auth reports whether v3 authentication is on. An empty login shows that without any rights.
func HasV3Auth(ctx context.Context, endpoint string, certificates *tls.Config) (bool, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: certificates, Context: ctx, Logger: zap.NewNop()})
	if err != nil {
		return false, err
	}
	defer c.Close()
	// The client's own Authenticate would wait for a connection until ctx ends.
	_, err = pb.NewAuthClient(c.ActiveConnection()).Authenticate(ctx, &pb.AuthenticateRequest{})
	err = rpctypes.Error(err)
	if errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrAuthNotEnabled) {
		return errors.Is(err, rpctypes.ErrAuthFailed), nil
	}
	return false, err
}

// hiddenAlarms returns each member's alarm in a cluster of etcd 3.2, whose /health ignores alarms.
func hiddenAlarms(ctx context.Context, c *clientv3.Client, f *Facts) map[uint64]string {
	if compat.Minor(f.ClusterVersion) != "3.2" {
		return nil
	}
	list, err := c.AlarmList(ctx)
	if err != nil {
		f.Unchecked = append(f.Unchecked, "the alarms: "+err.Error())
		return nil
	}
	alarms := map[uint64]string{}
	for _, a := range list.Alarms {
		alarms[a.MemberID] = "ALARM " + a.Alarm.String()
	}
	return alarms
}

// askV3Data finds out whether there are v3 keys or leases.
func askV3Data(ctx context.Context, c *clientv3.Client, f *Facts) error {
	keys, err := c.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	f.V3Keys = keys.Count > 0
	leases, err := c.Leases(ctx)
	f.LeasesUnknown = err != nil
	f.V3Leases = err == nil && len(leases.Leases) > 0
	return nil
}
