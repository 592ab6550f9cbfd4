package rules

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// BenchmarkManyUsers measures the CPU time of a command and its server together, with as many roles as
// users in both APIs. It also reports the slowest write of a key beside the command, and without it.
//
//	go test -run '^$' -bench ManyUsers -benchtime 10x ./test/security/rules
func BenchmarkManyUsers(b *testing.B) {
	small := map[string]time.Duration{}
	for _, users := range []int{1_000, 10_000} {
		b.Run(fmt.Sprint(users), func(b *testing.B) {
			c := startCrowded(b, users)
			for _, command := range [][]string{{"who", "/teams/t00500/db/url"}, {"import", "--prune", c.file}} {
				b.Run(command[0], func(b *testing.B) {
					took := c.measure(b, command)
					if users == 1_000 {
						small[command[0]] = took
					}
					if base := small[command[0]]; base >= time.Second || (base > 0 && took > 15*base) {
						b.Errorf("%v of CPU time, and %v with 1,000 users", took, base)
					}
				})
			}
		})
	}
}

// crowded is a server with passwords in both APIs, and the file of its users and roles.
type crowded struct {
	*server.Server
	file string
}

func startCrowded(b *testing.B, users int) *crowded {
	var roles, holders strings.Builder
	for i := range users {
		fmt.Fprintf(&roles, "  r%05d: {readwrite: [/teams/t%05[1]d/], read: [/shared/]}\n", i)
		fmt.Fprintf(&holders, "  u%05d: [r%05[1]d]\n", i)
	}
	o := server.Options{Dir: filepath.Join(b.TempDir(), "data"), Args: []string{"--enable-v3", "--bcrypt-cost=4"}}
	c := &crowded{server.Start(b, o), filepath.Join(b.TempDir(), "access.yaml")}
	must.Succeed(b, os.WriteFile(c.file, []byte("roles:\n"+roles.String()+"users:\n"+holders.String()), 0o600))
	for _, line := range []string{"auth import " + c.file, "--v3 user add root:pw", "user add root:pw", "--v3 auth enable", "auth enable"} {
		must.Output(b, c.command(b, strings.Fields(line)...))
	}
	must.Succeed(b, c.Stop())
	storeInV3(b, filepath.Join(o.Dir, "member", "snap", "db"), users)
	c.Server = server.Start(b, o)
	if out := must.Output(b, c.command(b, "auth", "import", "--dry-run", "--prune", c.file)); out != "" {
		b.Fatalf("the server differs from the file: %.200s", out)
	}
	return c
}

// storeInV3 writes the users and roles into a stopped server's database. Through the API that would take
// many minutes, because etcd's store reads all users again after each change.
func storeInV3(b *testing.B, file string, users int) {
	db, err := bolt.Open(file, 0o600, nil)
	must.Succeed(b, err)
	put := func(bucket *bolt.Bucket, name string, m proto.Message) {
		record, err := proto.Marshal(m)
		must.Succeed(b, err, bucket.Put([]byte(name), record))
	}
	must.Succeed(b, db.Update(func(tx *bolt.Tx) error {
		for i := range users {
			user, role, dir := fmt.Sprintf("u%05d", i), fmt.Sprintf("r%05d", i), fmt.Sprintf("/teams/t%05d", i)
			put(tx.Bucket(schema.AuthUsers.Name()), user, &authpb.User{Name: []byte(user), Roles: []string{role}})
			put(tx.Bucket(schema.AuthRoles.Name()), role, &authpb.Role{Name: []byte(role), KeyPermission: []*authpb.Permission{
				{PermType: authpb.Permission_READ, Key: []byte("/shared/"), RangeEnd: []byte("/shared0")},
				{PermType: authpb.Permission_READWRITE, Key: []byte(dir + "/"), RangeEnd: []byte(dir + "0")},
			}})
		}
		return nil
	}), db.Close())
}

func (c *crowded) command(b *testing.B, args ...string) *exec.Cmd {
	flags := []string{"--endpoints", c.Endpoint, "--timeout=1m", "--total-timeout=0", "--username=root:pw"}
	return exec.Command(server.Build(b), append(flags, args...)...)
}

func (c *crowded) cpuTime(b *testing.B) time.Duration {
	process, err := procfs.NewProc(c.PID())
	must.Succeed(b, err)
	stat, err := process.Stat()
	must.Succeed(b, err)
	return time.Duration(stat.CPUTime() * float64(time.Second))
}

// measure returns the CPU time of one run of a command of `pando auth`.
func (c *crowded) measure(b *testing.B, words []string) time.Duration {
	run := func() time.Duration {
		cmd := c.command(b, append([]string{"auth"}, words...)...)
		must.Output(b, cmd)
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	total := -c.cpuTime(b)
	for b.Loop() {
		total += run()
	}
	each := (total + c.cpuTime(b)) / time.Duration(b.N)
	b.ReportMetric(float64(each.Milliseconds()), "cpu-ms/op")

	began := time.Now()
	beside := c.slowestWrite(b, func() { run() })
	idle := time.After(time.Since(began))
	b.ReportMetric(beside, "slowest-write-ms")
	b.ReportMetric(c.slowestWrite(b, func() { <-idle }), "idle-slowest-write-ms")
	return each
}

// slowestWrite writes a key of each API again and again during a step, and returns the longest wait in ms.
func (c *crowded) slowestWrite(b *testing.B, step func()) float64 {
	var login struct{ Token string }
	_, text := server.Post(b, c.Endpoint+"/v3/auth/authenticate", `{"name":"root","password":"pw"}`)
	must.Succeed(b, json.Unmarshal([]byte(text), &login))
	var slowest time.Duration
	write := func(n int) {
		request := [][4]string{
			{"PUT", "/v2/keys/k?value=v", "", server.BasicAuth("root:pw")},
			{"POST", "/v3/kv/put", `{"key":"aw=="}`, login.Token},
		}[n%2]
		began := time.Now()
		if _, err := server.FetchOK(http.DefaultClient, request[0], c.Endpoint+request[1], request[2], "Authorization", request[3]); err != nil {
			b.Error(err)
		}
		slowest = max(slowest, time.Since(began))
	}
	write(0) // checks the password
	slowest = 0
	stop := server.Repeat(b, time.Millisecond, write)
	step()
	stop()
	return slowest.Seconds() * 1000
}
