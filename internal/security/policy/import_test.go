package policy_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	etcdauth "go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/policy"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
)

// rig has the real stores of both APIs without a log, so that a test can stop an import at any write.
type rig struct {
	*policy.Service
	*apitest.Member
	v2      *auth.Service
	v3      etcdauth.AuthStore
	records etcdauth.AuthBackend
	// beforeWrite is called before each change of either API. Its error prevents the change.
	beforeWrite func() error
}

func newRig(t *testing.T) *rig {
	config := backend.DefaultBackendConfig(zap.NewNop())
	config.Path, config.UnsafeNoFsync, config.MmapSize = filepath.Join(t.TempDir(), "db"), true, 1<<20
	file := backend.New(config)
	t.Cleanup(func() { file.Close() })
	tokens, err := etcdauth.NewTokenProvider(zap.NewNop(), "", nil, 0)
	must.Succeed(t, err)

	g := &rig{Member: apitest.NewMember(t, store.Options{}), beforeWrite: func() error { return nil }}
	g.records = schema.NewAuthBackend(zap.NewNop(), file)
	g.v2, g.v3 = auth.NewService(g, zap.NewNop()), etcdauth.NewAuthStore(zap.NewNop(), g.records, tokens, 4)
	must.Succeed(t, g.AddUser(t.Context(), "root"), g.GrantRole(t.Context(), "root", "root"), g.v3.AuthEnable())
	g.Service = policy.New(policy.Options{
		Member: g, Guard: access.New(access.Options{Member: g, V2: g.v2}), V2: g.v2, RecordsV3: g, ChangesV3: g,
		OffersV3: func() bool { return true },
	})
	return g
}

func (g *rig) View() *store.View {
	v := *g.Member.View()
	v.V3 = true
	return &v
}

func (g *rig) Do(ctx context.Context, c store.Command) (store.Result, error) {
	if err := g.beforeWrite(); err != nil {
		return store.Result{}, err
	}
	return g.Member.Do(ctx, c)
}

func (g *rig) All() ([]*authpb.User, []*authpb.Role) {
	return g.records.GetAllUsers(), g.records.GetAllRoles()
}

func (g *rig) Permits(user, key string) (read, write bool) {
	who := &etcdauth.AuthInfo{Username: user, Revision: math.MaxUint64}
	return g.v3.IsRangePermitted(who, []byte(key), nil) == nil, g.v3.IsPutPermitted(who, []byte(key)) == nil
}

func (g *rig) PasswordHash(string) string { return "" }

func change[Request, Response any](g *rig, do func(Request) (Response, error), r Request) error {
	if err := g.beforeWrite(); err != nil {
		return err
	}
	_, err := do(r)
	return err
}

func (g *rig) AddUser(_ context.Context, name string) error {
	return change(g, g.v3.UserAdd, &pb.AuthUserAddRequest{Name: name, Options: &authpb.UserAddOptions{NoPassword: true}})
}

func (g *rig) RemoveUser(_ context.Context, name string) error {
	return change(g, g.v3.UserDelete, &pb.AuthUserDeleteRequest{Name: name})
}

func (g *rig) GrantRole(_ context.Context, user, role string) error {
	return change(g, g.v3.UserGrantRole, &pb.AuthUserGrantRoleRequest{User: user, Role: role})
}

func (g *rig) RevokeRole(_ context.Context, user, role string) error {
	return change(g, g.v3.UserRevokeRole, &pb.AuthUserRevokeRoleRequest{Name: user, Role: role})
}

func (g *rig) AddRole(_ context.Context, name string) error {
	return change(g, g.v3.RoleAdd, &pb.AuthRoleAddRequest{Name: name})
}

func (g *rig) RemoveRole(_ context.Context, name string) error {
	return change(g, g.v3.RoleDelete, &pb.AuthRoleDeleteRequest{Role: name})
}

func (g *rig) GrantPermission(_ context.Context, role string, p *authpb.Permission) error {
	return change(g, g.v3.RoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: p})
}

func (g *rig) RevokePermission(_ context.Context, role string, p *authpb.Permission) error {
	return change(g, g.v3.RoleRevokePermission, &pb.AuthRoleRevokePermissionRequest{Role: role, Key: p.Key, RangeEnd: p.RangeEnd})
}

var (
	someUsers    = []string{"ann", "bob", "_cy"}
	someRoles    = []string{"a", "m", "z"}
	somePrefixes = []string{"/x/", "/y/", "/z/"}
)

// allowed lists what the stores allow, as "USER API read|write KEY".
func (g *rig) allowed(ctx context.Context) (all []string) {
	note := func(isAllowed bool, words ...string) {
		if isAllowed {
			all = append(all, strings.Join(words, " "))
		}
	}
	for _, user := range someUsers {
		who := auth.Credentials{Anonymous: true, Certified: user}
		for _, prefix := range somePrefixes {
			key := prefix + "k"
			read, write := g.Permits(user, key)
			note(read, user, "v3 read", key)
			note(write, user, "v3 write", key)
			note(g.v2.AllowKey(ctx, g.View(), who, auth.Want{Key: key}) == nil, user, "v2 read", key)
			note(g.v2.AllowKey(ctx, g.View(), who, auth.Want{Key: key, Write: true}) == nil, user, "v2 write", key)
		}
	}
	slices.Sort(all)
	return all
}

func someOf(random *rand.Rand, all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(string) bool { return random.IntN(2) == 0 })
}

// randomFile returns a file, and what it allows if it is imported with Prune.
func randomFile(random *rand.Rand) (f policy.File, allowed []string) {
	f = policy.File{Roles: map[string]policy.Role{}, Users: map[string]policy.User{}}
	roles := someOf(random, someRoles)
	for _, name := range roles {
		f.Roles[name] = policy.Role{ReadWrite: someOf(random, somePrefixes[1:]), Read: someOf(random, somePrefixes)}
	}
	for _, name := range someOf(random, someUsers) {
		user := policy.User{Roles: someOf(random, roles), V3: someOf(random, roles)}
		f.Users[name] = user
		for api, held := range map[string][]string{"v2": user.Roles, "v3": slices.Concat(user.Roles, user.V3)} {
			for _, role := range held {
				for _, prefix := range slices.Concat(f.Roles[role].Read, f.Roles[role].ReadWrite) {
					allowed = append(allowed, fmt.Sprintf("%s %s read %sk", name, api, prefix))
				}
				for _, prefix := range f.Roles[role].ReadWrite {
					allowed = append(allowed, fmt.Sprintf("%s %s write %sk", name, api, prefix))
				}
			}
		}
	}
	slices.Sort(allowed)
	return f, slices.Compact(allowed)
}

func TestAnInterruptedImportAllowsNothingElse(t *testing.T) {
	g, ctx, random := newRig(t), t.Context(), seeds.Rand(t)
	errInterrupted, prune := errors.New("interrupted"), policy.ImportOptions{Prune: true, Force: true}
	for range 100 {
		old := g.allowed(ctx)
		file, wanted := randomFile(random)
		writesLeft := random.IntN(20)
		g.beforeWrite = func() error {
			for _, right := range g.allowed(ctx) {
				if !slices.Contains(old, right) && !slices.Contains(wanted, right) {
					t.Fatalf("%s, which neither %q nor %+v allow", right, old, file)
				}
			}
			if writesLeft--; writesLeft == -1 {
				return errInterrupted
			}
			return nil
		}
		if _, err := g.Import(ctx, file, prune); err != nil {
			if !strings.Contains(err.Error(), "interrupted. Repeat it") {
				t.Fatal(err)
			}
			must.Return(t)(g.Import(ctx, file, prune))
		}
		if got := g.allowed(ctx); !slices.Equal(got, wanted) {
			t.Fatalf("after %+v\ngot  %q\nwant %q", file, got, wanted)
		}
		g.beforeWrite = func() error { return errors.New("a second run writes") }
		must.Return(t)(g.Import(ctx, file, prune))
	}
}

func TestANewRoleGivesNothingToTheUsersOfARemovedRole(t *testing.T) {
	g, ctx := newRig(t), t.Context()
	must.Succeed(t, g.v2.AddCertifiedUser(ctx, "", "ann", "team"))
	file := policy.File{Roles: map[string]policy.Role{"team": {Read: somePrefixes}}}
	must.Return(t)(g.Import(ctx, file, policy.ImportOptions{}))
	if allowed := g.allowed(ctx); allowed != nil {
		t.Errorf("the file names no user, but allows %q", allowed)
	}
}

func TestARefusedImportChangesNothing(t *testing.T) {
	g := newRig(t)
	first, err := policy.ParseJSON([]byte(`{"roles":{"old":{}},"users":{"ann":["old"],"bob":["old"],"cy":["old"]}}`))
	must.Succeed(t, err)
	must.Return(t)(g.Import(t.Context(), first, policy.ImportOptions{}))
	g.beforeWrite = func() error { return errors.New("it has written") }
	long := strings.Repeat("n", 40_000)
	for body, want := range map[string]string{
		`roles: {}`:                            "has to be a JSON object",
		`null`:                                 "has to be a JSON object",
		`{"roles":{}} {}`:                      "text follows",
		`{"role":{}}`:                          `unknown field "role"`,
		`{"users":{"ann":{"v4":[]}}}`:          `unknown field "v4"`,
		`{"users":{"ann":[],"ann":[]}}`:        `"ann" is given twice`,
		`{"roles":{"r":{"read":"/a"}}}`:        "cannot be a JSON string",
		`{"roles":{"root":{}}}`:                "cannot change root",
		`{"users":{"root":[]}}`:                "cannot change root",
		`{"roles":{"r":{"read":[""]}}}`:        "a path is empty",
		`{"roles":{"":{}}}`:                    "the name is empty",
		`{"roles":{"a/b":{}}}`:                 "cannot have a slash",
		`{"roles":{"base64:!":{}}}`:            "not UTF-8",
		`{"roles":{"` + long + `":{}}}`:        "at most 1024 bytes",
		`{"users":{"ann":["new"]}}`:            "neither in the file nor in v2",
		`{"users":{"ann":["old"]}}`:            "would be pruned",
		`{"users":{"ann":[]}}`:                 "remove 2 of 3 users",
		`{"roles":{"r":{"v2":{"read":[""]}}}}`: "a key is empty",

		`{"roles":{"r":{"read":["` + long + `"]}}}`:       "at most 32768 bytes",
		`{"roles":{"r":{"v2":{"read":[["/a","/b"]]}}}}`:   "v2 has no ranges",
		`{"roles":{"r":{"v3":{"read":[["/b","/a"]]}}}}`:   "has no keys",
		`{"roles":{"r":{"v3":{"read":[["/a"]]}}}}`:        "a list of two keys",
		`{"roles":{"r":{"v2":{}}},"users":{"ann":["r"]}}`: "does not exist in v3",
	} {
		file, err := policy.ParseJSON([]byte(body))
		if err == nil {
			_, err = g.Import(t.Context(), file, policy.ImportOptions{Prune: true})
		}
		if refusal, ok := errors.AsType[*auth.Error](err); !ok || refusal.Status >= 500 || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %.200v, want %q", body, err, want)
		}
	}
}
