package v3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// cheap are passwords that cost next to nothing to check, for tests that are not about that.
const cheap = "--bcrypt-cost=4"

// protect gives a server the users root, with the password "rootpw", and ann, with "annpw", who may do everything below a/, and
// turns authentication on.
func protect(t *testing.T, c *clientv3.Client) {
	t.Helper()
	ctx := server.Context(t)
	must.Succeed(t,
		second(c.UserAdd(ctx, "root", "rootpw")), second(c.UserGrantRole(ctx, "root", "root")),
		second(c.RoleAdd(ctx, "app")),
		second(c.RoleGrantPermission(ctx, "app", "a/", clientv3.GetPrefixRangeEnd("a/"), clientv3.PermissionType(clientv3.PermReadWrite))),
		second(c.UserAdd(ctx, "ann", "annpw")), second(c.UserGrantRole(ctx, "ann", "app")),
		second(c.AuthEnable(ctx)),
	)
}

func second[T any](_ T, err error) error { return err }

// as connects a user, whose password is the name and pw.
func as(t *testing.T, s *server.Server, user string) *clientv3.Client {
	t.Helper()
	return content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, Username: user, Password: user + "pw"})
}

// TestUsers: etcd's library sees what its user may see, before and after a kill -9.
func TestUsers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/data"
	s := start(t, dir, cheap)
	c := connect(t, s)
	protect(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	for range 2 {
		if _, err := connect(t, s).Get(ctx, "a/1"); !errors.Is(err, rpctypes.ErrUserEmpty) {
			t.Errorf("nobody reads: %v", err)
		}
		ann, root := as(t, s, "ann"), as(t, s, "root")
		if _, err := ann.Put(ctx, "b", ""); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("ann writes elsewhere: %v", err)
		}
		if r := <-ann.Watch(ctx, "a", clientv3.WithPrefix()); !r.Canceled || !strings.Contains(r.Err().Error(), "permission denied") {
			t.Errorf("ann watches everything: %+v", r)
		}
		w := ann.Watch(ctx, "a/", clientv3.WithPrefix(), clientCreated)
		<-w
		if _, err := root.Put(ctx, "a/1", "x"); err != nil {
			t.Error(err)
		}
		if r := <-w; len(r.Events) != 1 {
			t.Errorf("%+v", r)
		}
		s.Kill()
		s = start(t, dir, cheap)
	}
	// Other users make tokens look old, which the library has to notice.
	ann, root := as(t, s, "ann"), as(t, s, "root")
	for i := range 3 {
		if _, err := root.UserAdd(ctx, fmt.Sprint("user", i), "x"); err != nil {
			t.Error(err)
		}
		if _, err := ann.Get(ctx, "a/1"); err != nil {
			t.Error(err)
		}
	}
}

// TestLeasesOfUsers: leases end by themselves while authentication is on, and only users that may write their keys may renew them.
func TestLeasesOfUsers(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "", cheap)
	protect(t, connect(t, s))
	ctx := server.Context(t)
	ann, root := as(t, s, "ann"), as(t, s, "root")
	expires(t, ann, "a/short")
	expires(t, root, "r/short")
	long, err := root.Grant(ctx, 600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := root.Put(ctx, "r/long", "", clientv3.WithLease(long.ID)); err != nil {
		t.Fatal(err)
	}
	if _, err := ann.KeepAliveOnce(ctx, long.ID); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("ann renews root's lease: %v", err)
	}
	if _, err := ann.Revoke(ctx, long.ID); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("ann ends root's lease: %v", err)
	}
	renew(t, root, long.ID)
}

// TestRefusedRenewalsInJSON: only an old Patroni gets a refusal in another form, and no refusal renews the lease.
func TestRefusedRenewalsInJSON(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "", cheap)
	protect(t, connect(t, s))
	ctx, root := server.Context(t), as(t, s, "root")
	lease, err := root.Grant(ctx, 600)
	must.Succeed(t, err)
	ann, err := root.Authenticate(ctx, "ann", "annpw")
	must.Succeed(t, err, second(root.Put(ctx, "r/k", "", clientv3.WithLease(lease.ID))))
	left := func() int64 {
		answer, err := root.TimeToLive(ctx, lease.ID)
		must.Succeed(t, err)
		return answer.TTL
	}
	server.Until(t, "the lease has aged", func() bool { return left() < 598 })

	const patroni = "Patroni/3.0.3 Python/3.11.2 Linux"
	for _, c := range []struct {
		agent, token, refusal string
		status                int
	}{
		{patroni, "", "user name is empty", http.StatusOK},
		{patroni, "ended.1", "invalid auth token", http.StatusOK},
		{patroni, ann.Token, "permission denied", http.StatusForbidden},
		{"Patroni/3.0.2", "ended.1", "invalid auth token; log in again", http.StatusBadRequest},
		{"Patroni/4.1.0", "ended.1", "invalid auth token", http.StatusOK},
		{"Patroni/4.1.1", "ended.1", "invalid auth token", http.StatusUnauthorized},
		{"Patroni/3.3.10", "ended.1", "invalid auth token", http.StatusUnauthorized},
		{"curl/7.88.1", "", "user name is empty", http.StatusBadRequest},
		{"curl/7.88.1", "ended.1", "invalid auth token", http.StatusUnauthorized},
	} {
		status, text, err := server.Fetch(http.DefaultClient, http.MethodPost, s.Endpoint+"/v3/lease/keepalive",
			fmt.Sprintf(`{"ID":"%d"}`, lease.ID), "User-Agent", c.agent, "Authorization", c.token)
		if err != nil || status != c.status || !strings.Contains(text, c.refusal) || left() >= 598 {
			t.Errorf("%+v: got %d %s, %v, and the lease has %d s left", c, status, text, err, left())
		}
	}
}

// A new user outdates every signed token. An old Patroni has to get the refusal that makes it log in.
func TestRenewalWithAnOutdatedSignedToken(t *testing.T) {
	t.Parallel()
	key := certs.NewAuthority(t, "ca").Sign(t, certs.Leaf{}).Key
	s := start(t, "", cheap, "--auth-token=jwt,sign-method=ES256,ttl=1h,priv-key="+key)
	protect(t, connect(t, s))
	ctx, root := server.Context(t), as(t, s, "root")
	lease, err := root.Grant(ctx, 600)
	must.Succeed(t, err)
	ann, err := root.Authenticate(ctx, "ann", "annpw")
	must.Succeed(t, err, second(root.Put(ctx, "a/leader", "", clientv3.WithLease(lease.ID))))
	must.Return(t)(root.UserAdd(ctx, "bob", "bobpw"))
	for agent, want := range map[string]int{"Patroni/3.2.0": 200, "Patroni/4.1.0": 200, "Patroni/4.1.1": 400, "curl/7.88.1": 400} {
		status, text, err := server.Fetch(http.DefaultClient, http.MethodPost, s.Endpoint+"/v3/lease/keepalive",
			fmt.Sprintf(`{"ID":"%d"}`, lease.ID), "User-Agent", agent, "Authorization", ann.Token)
		if status != want || !strings.Contains(text, "revision of auth store is old") {
			t.Errorf("%s: got %d %s, %v", agent, status, text, err)
		}
	}
}

// TestLocksOfUsers: the server's locks are taken in the name of the caller, and so are the watches that wait for them.
func TestLocksOfUsers(t *testing.T) {
	t.Parallel()
	s := start(t, "", cheap)
	protect(t, connect(t, s))
	ctx := server.Context(t)
	lock := func(c *clientv3.Client, name string) (*v3lockpb.LockResponse, error) {
		lease, err := c.Grant(ctx, 600)
		if err != nil {
			t.Fatal(err)
		}
		return v3lockpb.NewLockClient(c.ActiveConnection()).Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(lease.ID)})
	}
	ann, root := as(t, s, "ann"), as(t, s, "root")
	if _, err := lock(ann, "r/lock"); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("ann locks elsewhere: %v", err)
	}
	for _, name := range []string{"r/lock", "a/lock"} {
		held, err := lock(root, name)
		if err != nil {
			t.Fatal(err)
		}
		next := make(chan error)
		waiter := map[string]*clientv3.Client{"r/lock": root, "a/lock": ann}[name]
		go func() { next <- second(lock(waiter, name)) }()
		server.Eventually(t, "somebody who waits", func() error {
			if r, err := root.Get(ctx, name, clientv3.WithPrefix()); err != nil || r.Count != 2 {
				return fmt.Errorf("%v, %w", r, err)
			}
			return nil
		})
		if _, err := v3lockpb.NewLockClient(root.ActiveConnection()).Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key}); err != nil {
			t.Fatal(err)
		}
		if err := <-next; err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestUsersInJSON: the gateway gives out tokens, and takes them in either header.
func TestUsersInJSON(t *testing.T) {
	t.Parallel()
	s := start(t, "", cheap)
	protect(t, connect(t, s))
	code, text := server.Post(t, s.Endpoint+"/v3/auth/authenticate", `{"name":"ann","password":"annpw"}`)
	_, token, found := strings.Cut(text, `"token":"`)
	if code != http.StatusOK || !found {
		t.Fatalf("%d %s", code, text)
	}
	token, _, _ = strings.Cut(token, `"`)
	for _, c := range []struct {
		header, token, key string
		want               int
	}{
		{"Authorization", token, "YS8x", http.StatusOK},
		{"Authorization", "Bearer " + token, "YS8x", http.StatusOK},
		{"Grpc-Metadata-Token", token, "YS8x", http.StatusOK},
		{"Authorization", token, "YQ==", http.StatusForbidden},
		{"Authorization", stranger, "YS8x", http.StatusUnauthorized},
		{"Other", token, "YS8x", http.StatusBadRequest},
		{"Grpc-Metadata-Pando-Certified-Bin", "cm9vdA==", "YS8x", http.StatusBadRequest},
	} {
		status, body, err := server.Fetch(http.DefaultClient, http.MethodPost, s.Endpoint+"/v3/kv/range", `{"key":"`+c.key+`"}`, c.header, c.token)
		if err != nil || status != c.want {
			t.Errorf("%s %s: %d %s %v, want %d", c.header, c.key, status, body, err, c.want)
		}
	}
}

// TestCertificatesAreUsers: with --client-cert-auth the common name is the user, also for locks, but not in JSON.
func TestCertificatesAreUsers(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	own, ann := ca.Sign(t, certs.Leaf{Name: "server"}), ca.Sign(t, certs.Leaf{Name: "ann"})
	config := func(p certs.Pair) *tls.Config {
		return &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{p.TLS}}
	}
	s := server.Start(t, server.Options{TLS: config(own), Args: []string{
		"--enable-v3", cheap, "--cert-file", own.Cert, "--key-file", own.Key, "--client-cert-auth", "--trusted-ca-file", ca.File,
	}})
	protect(t, content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, TLS: config(own)}))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, TLS: config(ann)})
	if _, err := c.Put(ctx, "a/1", ""); err != nil {
		t.Error(err)
	}
	if _, err := c.Put(ctx, "b", ""); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("ann writes elsewhere: %v", err)
	}
	locks := v3lockpb.NewLockClient(c.ActiveConnection())
	if _, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("a/lock")}); err != nil {
		t.Error(err)
	}
	if _, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("b/lock")}); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("ann locks elsewhere: %v", err)
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: config(ann)}}
	defer web.CloseIdleConnections()
	r, err := web.Post(s.Endpoint+"/v3/kv/range", "", strings.NewReader(`{"key":"YS8x"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusBadRequest {
		t.Errorf("a certificate counts in JSON: %s", r.Status)
	}
}

// TestSignedTokens: tokens are good after a restart if they are signed, and a key that cannot be read is an error at the start.
func TestSignedTokens(t *testing.T) {
	t.Parallel()
	key := certs.NewAuthority(t, "ca").Sign(t, certs.Leaf{}).Key
	dir, signed := t.TempDir()+"/data", "--auth-token=jwt,sign-method=ES256,ttl=1h,priv-key="+key
	s := start(t, dir, signed, cheap)
	protect(t, connect(t, s))
	raw := newActors(t, s.Endpoint)
	if got := raw.take(t, authStep{"", "Auth/Authenticate", login("ann", "annpw"), ""}); failed(got) || strings.Count(raw.tokens["ann"], ".") != 2 {
		t.Fatalf("%s, token %q", got, raw.tokens["ann"])
	}
	s.Kill()
	again := newActors(t, start(t, dir, signed, cheap).Endpoint)
	again.tokens = raw.tokens
	if got := again.take(t, authStep{"ann", "KV/Range", ranged("a/1", ""), ""}); failed(got) {
		t.Error(got)
	}
	server.Launch(t, server.Options{Args: []string{"--enable-v3", signed + "none"}}).Exits(t, 1, "auth-token", "no such file")
}

// TestWrongPasswordsAreBounded: of a flood of wrong passwords a part is checked, and the rest is refused before long. Clients
// that are logged in do not notice.
func TestWrongPasswordsAreBounded(t *testing.T) {
	need.Long(t)
	const flood = 60
	t.Setenv("GOMAXPROCS", "2") // a server with more processors would check all of them in time
	s := start(t, "")
	protect(t, connect(t, s))
	ann, raw := as(t, s, "ann"), newActors(t, s.Endpoint)
	said := make(chan string)
	began := time.Now()
	for i := range flood {
		go func() { said <- raw.take(t, authStep{"", "Auth/Authenticate", login("ann", fmt.Sprint(i)), ""}) }()
	}
	counts := map[string]int{}
	for range flood {
		counts[<-said]++
		if _, err := ann.Get(t.Context(), "a/1"); err != nil {
			t.Error(err)
		}
	}
	wrong, busy := counts["InvalidArgument: etcdserver: authentication failed, invalid user ID or password"], counts["ResourceExhausted: etcdserver: too many requests"]
	if wrong == 0 || busy == 0 || wrong+busy != flood {
		t.Error(counts)
	}
	timing.AtMost(t, "the flood", time.Since(began), patience)
	as(t, s, "ann")
}

// TestUsersByEtcdctl sets up users with etcd's client. An etcd that goes on from the directory knows the same users.
func TestUsersByEtcdctl(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd", "etcdctl"))
	s := start(t, "")
	at := "--endpoints=" + s.Endpoint
	for _, line := range []string{
		"user add root:secret", "user add ann:hers", "role add app", "role grant-permission app --prefix=true readwrite app/",
		"user grant-role ann app", "auth enable", "--user ann:hers put app/1 hello",
	} {
		server.RealEtcdctl(t, "3", append([]string{at}, strings.Fields(line)...)...)
	}
	for _, goOn := range []bool{true, false} {
		if got := server.RealEtcdctl(t, "3", at, "--user", "ann:hers", "get", "app/1"); got != "app/1\nhello\n" {
			t.Errorf("%q", got)
		}
		if _, err := connect(t, s).Get(t.Context(), "app/1"); !errors.Is(err, rpctypes.ErrUserEmpty) {
			t.Errorf("nobody reads: %v", err)
		}
		if goOn {
			s.Kill()
			s = server.Start(t, server.Options{Binary: "etcd", Dir: s.Dir, Args: []string{"--enable-v2"}})
			at = "--endpoints=" + s.Endpoint
		}
	}
	server.RealEtcdctl(t, "3", at, "--user", "root:secret", "auth", "disable")
	server.RealEtcdctl(t, "3", at, "get", "app/1")
}
