package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// fixture is a server with the data of BenchmarkScale, all of which grows with the number of keys.
type fixture struct {
	*server.Server
	b         *testing.B
	client    *clientv3.Client
	work      string            // the directory of the commands
	variables map[string]string // of the rows
}

func newFixture(b *testing.B, keys int) *fixture {
	s := server.Start(b, server.Options{Args: []string{"--bcrypt-cost=4", "--request-timeout=1m"}})
	f := &fixture{Server: s, b: b, client: content.Connect(b, s.Endpoint), work: b.TempDir()}
	must.Succeed(b, os.Symlink(server.Build(b), filepath.Join(f.work, "pando")))
	must.Succeed(b, os.WriteFile(filepath.Join(f.work, "password"), []byte("other\n"), 0o600))
	f.variables = map[string]string{
		"PATH": f.work + ":" + os.Getenv("PATH"), "EDITOR": "sed -i s/2/3/", "DATA": s.Dir,
		"PANDO_ENDPOINTS": s.Endpoint, "PANDO_TIMEOUT": "1m",
	}
	f.addUsers(keys / 200)
	f.addLeases(keys / 10)
	f.addKeys(keys)
	return f
}

// addKeys writes keys into ten directories below /d in both APIs, and a tenth as many empty directories.
func (f *fixture) addKeys(keys int) {
	const batch = 100
	value := strings.Repeat("v", valueSize)
	for first := 0; first < keys; first += batch {
		var v2 []string
		var v3 []clientv3.Op
		for i := first; i < first+batch; i++ {
			key := fmt.Sprintf("/d/%03d/key%d", i%10, i)
			if i%10 == 0 {
				v2 = append(v2, fmt.Sprintf(`{"method":"PUT","key":"/empty/%d","dir":true}`, i))
			}
			v2 = append(v2, fmt.Sprintf(`{"method":"PUT","key":%q,"value":%q}`, key, value))
			v3 = append(v3, clientv3.OpPut(key, value))
		}
		must.Succeed(f.b, f.request("POST", "/v2/txn", `{"ops":[`+strings.Join(v2, ",")+`]}`))
		done, err := f.client.Txn(f.b.Context()).Then(v3...).Commit()
		must.Succeed(f.b, err)
		f.variables["REVISION"] = fmt.Sprint(done.Header.Revision)
	}
	last := server.Put(f.b, f.Endpoint, "/d/000/key0", value)
	f.variables["INDEX"] = fmt.Sprint(last.Node.ModifiedIndex)
}

// addLeases grants leases with the IDs from 1 on. The first lease gets as many keys as there are leases.
func (f *fixture) addLeases(leases int) {
	for id := 1; id <= leases; id++ {
		must.Succeed(f.b, f.call("/etcdserverpb.Lease/LeaseGrant", fmt.Sprintf("ID: %d TTL: 10000", id)))
		must.Succeed(f.b, errorOf(f.client.Put(f.b.Context(), fmt.Sprint("/leased/", id), "", clientv3.WithLease(1))))
	}
}

// addUsers adds users and as many roles to both APIs. Each user has role0, with a permission for each user.
func (f *fixture) addUsers(users int) {
	ctx := f.b.Context()
	put := func(path, format string, args ...any) {
		must.Succeed(f.b, f.request("PUT", "/v2/auth/"+path, fmt.Sprintf(format, args...)))
	}
	for i := range users {
		user, role, key := fmt.Sprint("user", i), fmt.Sprint("role", i), fmt.Sprint("/own/", i)
		put("roles/"+role, `{"role":%q}`, role)
		put("roles/role0", `{"role":"role0","grant":{"kv":{"read":[%q]}}}`, key)
		put("users/"+user, `{"user":%q,"password":"secret","roles":["role0"]}`, user)
		must.Succeed(f.b, errorOf(f.client.RoleAdd(ctx, role)))
		must.Succeed(f.b, errorOf(f.client.RoleGrantPermission(ctx, "role0", key, "", clientv3.PermissionType(clientv3.PermRead))))
		must.Succeed(f.b, errorOf(f.client.UserAdd(ctx, user, "secret")))
		must.Succeed(f.b, errorOf(f.client.UserGrantRole(ctx, user, "role0")))
	}
}
