//go:build long

package v3

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/certs"
	"pando/test/harness/hosts"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// onlyInV2 begins the values that the v3 API cannot read.
const onlyInV2 = "only-in-v2"

// backupSite runs a backupCase: a member on one machine, and a second machine for its job. Each API with
// users has root, and ann, who may use /app/. All passwords are "pw".
type backupSite struct {
	backupCase
	t *testing.T

	machine        *hosts.Host
	dir            string
	process        *server.Server
	local, outside string // the member's endpoint, as seen from its own machine and from the other one

	serverFlags []string
	clientTLS   *tls.Config
	caFile      string
	certificate certs.Pair // of all clients; it names no user
}

func newBackupSite(t *testing.T, c backupCase) *backupSite {
	network, scheme := hosts.NewNetwork(t), server.Scheme(c.tls)
	s := &backupSite{backupCase: c, t: t, machine: network.Add("member"), dir: t.TempDir() + "/data"}
	s.local = scheme + s.machine.Forward("127.0.0.1:2379")
	if c.remote {
		s.outside = scheme + network.Add("job").Forward(s.machine.Address+":2379")
	}
	s.serverFlags = []string{cheap, "--listen-client-urls", scheme + "0.0.0.0:2379", "--advertise-client-urls", s.local}
	if c.tls {
		ca := certs.NewAuthority(t, "ca")
		s.caFile, s.certificate = ca.File, ca.Sign(t, certs.Leaf{Name: "job"})
		s.clientTLS = ca.Client(s.certificate)
		s.serverFlags = append(s.serverFlags, ca.Sign(t, certs.Leaf{Name: "server"}).Flags("--trusted-ca-file", ca.File, "--client-cert-auth")...)
	}
	s.start()
	return s
}

func (s *backupSite) start(flags ...string) {
	s.process = s.machine.Launch("pando", slices.Concat(s.serverFlags, []string{"--data-dir", s.dir}, flags)...)
	s.process.AwaitLog(s.t, "ready to serve client requests")
}

func (s *backupSite) restart(flags ...string) {
	s.process.Kill()
	s.start(flags...)
}

// v2As returns a client of the v2 API. The user "" has no login.
func (s *backupSite) v2As(user string) *client.Client {
	c, err := client.New(client.Config{Endpoints: []string{s.local}, TLS: s.clientTLS, Username: user, Password: "pw", Timeout: server.Patience})
	must.Succeed(s.t, err)
	return c
}

// v3As is v2As for the v3 API.
func (s *backupSite) v3As(user string) *clientv3.Client {
	config := clientv3.Config{Endpoints: []string{s.local}, TLS: s.clientTLS}
	if user != "" {
		config.Username, config.Password = user, "pw"
	}
	return content.ConnectWith(s.t, config)
}

// job returns the command that saves a file.
func (s *backupSite) job(endpoint, user, file string) *exec.Cmd {
	caFlag, certFlag, keyFlag, userFlag := "--cacert", "--cert", "--key", "--user"
	cmd := server.Etcdctl(s.t, "snapshot", "save", file)
	if s.way == byCommand {
		caFlag, certFlag, keyFlag, userFlag = "--ca-file", "--cert-file", "--key-file", "--username"
		cmd = exec.CommandContext(s.t.Context(), server.Build(s.t), slices.Concat(server.PatientFlags, []string{"backup", file})...)
	}
	cmd.Args = append(cmd.Args, "--endpoints", endpoint)
	if s.tls {
		cmd.Args = append(cmd.Args, caFlag, s.caFile, certFlag, s.certificate.Cert, keyFlag, s.certificate.Key)
	}
	if user != "" {
		cmd.Args = append(cmd.Args, userFlag, user+":pw")
	}
	return cmd
}

// fill gives the member the content of its case. Passwords come last.
func (s *backupSite) fill() {
	t, ctx, v2, v3 := s.t, server.Context(s.t), s.v2As(""), s.v3As("")
	if s.share {
		must.Succeed(t, v2.Share(ctx, "/shared", ""))
	}
	for n := range s.v2.keys {
		key, value := fmt.Sprint([]string{"/app/", "/_hidden/", "/shared/two"}[n%3], n), onlyInV2+"\xff"
		if strings.HasPrefix(key, "/shared/") {
			value = "2"
		}
		var o client.SetOptions
		if s.ttl && n%2 == 0 {
			o.TTL = time.Hour
		}
		must.Succeed(t, second(v2.Set(ctx, key, value, o)))
	}
	for n := range s.v3.keys {
		lease := &clientv3.LeaseGrantResponse{}
		if s.ttl && n%2 == 0 {
			var err error
			lease, err = v3.Grant(ctx, 3600)
			must.Succeed(t, err)
		}
		key := fmt.Sprint([]string{"/app/", "bare", "/shared/three"}[n%3], n)
		must.Succeed(t, second(v3.Put(ctx, key, "3", clientv3.WithLease(lease.ID))))
	}
	if s.v2.users {
		app := []string{"/app/*"}
		must.Succeed(t, v2.AddUser(ctx, "root", "pw"), v2.AddRole(ctx, "guest"), v2.AddUser(ctx, "ann", "pw"), v2.AddRole(ctx, "app"),
			v2.GrantRole(ctx, "app", client.Grants{Read: app, Write: app}), v2.GrantUser(ctx, "ann", []string{"app"}))
	}
	if s.v3.users {
		must.Succeed(t, second(v3.UserAdd(ctx, "root", "pw")), second(v3.UserGrantRole(ctx, "root", "root")),
			second(v3.UserAdd(ctx, "ann", "pw")), second(v3.RoleAdd(ctx, "app")), second(v3.UserGrantRole(ctx, "ann", "app")),
			second(v3.RoleGrantPermission(ctx, "app", "/app/", "/app0", clientv3.PermissionType(clientv3.PermReadWrite))))
	}
	if s.v2.passwords {
		must.Succeed(t, v2.EnableAuth(ctx))
	}
	if s.v3.passwords {
		must.Succeed(t, second(s.v3As("root").AuthEnable(ctx)))
	}
}

// holdings is what root finds in both APIs. Keys come with their values, and their expirations or leases.
type holdings struct {
	v2Keys, v2Users, v3Keys, v3Users, shares []string
	leases                                   int
	index, revision                          int64
}

// String has all that a restore keeps.
func (h holdings) String() string {
	return fmt.Sprintf("v2 %q, users %q; v3 %q, users %q, %d leases; shares %q", h.v2Keys, h.v2Users, h.v3Keys, h.v3Users, h.leases, h.shares)
}

func (s *backupSite) holdings() (h holdings) {
	t, ctx, v2, v3 := s.t, server.Context(s.t), s.v2As("root"), s.v3As("root")
	all, err := v3.Get(ctx, "", clientv3.WithPrefix())
	must.Succeed(t, err)
	for _, kv := range all.Kvs {
		h.v3Keys = append(h.v3Keys, kv.String())
	}
	leases, err := v3.Leases(ctx)
	must.Succeed(t, err)
	users, err := v3.UserList(ctx)
	must.Succeed(t, err)
	h.revision, h.leases, h.v3Users = all.Header.Revision, len(leases.Leases), users.Users

	tree, err := v2.Get(ctx, "/", client.GetOptions{Recursive: true, Sorted: true, Quorum: true, Hidden: true})
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Status == http.StatusNotFound {
		return h // the v2 API is off
	}
	must.Succeed(t, err)
	tree.Node.Walk(func(n *client.Node) {
		if !n.Dir {
			h.v2Keys = append(h.v2Keys, fmt.Sprint(n.Key, "=", n.Value, " ", n.Expiration))
		}
	})
	h.index = int64(tree.Index)
	h.v2Users, err = v2.Users(ctx)
	must.Succeed(t, err)
	h.shares, err = v2.Shares(ctx)
	must.Succeed(t, err)
	return h
}

// access returns the requests that are admitted, by client. None of them changes anything.
func (s *backupSite) access() map[string]bool {
	ctx, admitted := server.Context(s.t), map[string]bool{}
	for _, user := range []string{"", "ann", "root"} {
		v2, v3 := s.v2As(user), s.v3As(user)
		note := func(request string, err error) {
			if err == nil || client.IsCode(err, client.CodeKeyNotFound) {
				admitted[user+": "+request] = true
			}
		}
		for _, key := range []string{"/app/missing", "/shared/missing", "/missing"} {
			note("v2 get "+key, second(v2.Get(ctx, key, client.GetOptions{})))
			note("v2 delete "+key, second(v2.Delete(ctx, key, client.DeleteOptions{})))
			note("v3 get "+key, second(v3.Get(ctx, key)))
			note("v3 delete "+key, second(v3.Delete(ctx, key)))
		}
		note("v2 users", second(v2.Users(ctx)))
		note("v3 users", second(v3.UserList(ctx)))
	}
	return admitted
}
