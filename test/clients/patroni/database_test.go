//go:build long

package patroni

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

const (
	// patience bounds each wait.
	patience = 2 * time.Minute
	// longTTL is the TTL of Patroni's keys, and shortTTL that of a leader that is about to be killed.
	longTTL, shortTTL = 70 * time.Second, 6 * time.Second
)

// database is some PostgreSQLs of which Patroni makes one that lasts.
type database struct {
	t        *testing.T
	pandos   *cluster.Cluster
	api      api
	members  []*member
	leader   *member  // as last awaited
	timeline int      // of the leader
	steps    []string // that were written so far
}

// newDatabase prepares members that do not run yet.
func newDatabase(t *testing.T, pandos *cluster.Cluster, a api, size int) *database {
	t.Helper()
	hosts := strings.ReplaceAll(strings.Join(cluster.Endpoints(pandos.Members()), ","), "http://", "")
	return &database{t: t, pandos: pandos, api: a, members: newMembers(t, a.name(), hosts, size)}
}

func newMembers(t *testing.T, api, hosts string, size int) (members []*member) {
	t.Helper()
	// Not the test's own directory, which is closed to others: PostgreSQL refuses to be root.
	dir, err := os.MkdirTemp("", "pando-patroni-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	uid, gid := postgres(t)
	for i := range size {
		m := &member{t: t, name: fmt.Sprintf("db%d", i), REST: server.FreeAddr(t), Postgres: server.FreeAddr(t), API: api, Hosts: hosts}
		m.Dir = dir + "/" + m.name
		if err := os.Mkdir(m.Dir, 0o700); err != nil {
			t.Fatal(err)
		}
		m.configure()
		if err := os.Chown(m.Dir, uid, gid); err != nil {
			t.Fatal(err)
		}
		members = append(members, m)
	}
	return members
}

// postgres is the user that Debian's package has made.
func postgres(t *testing.T) (uid, gid int) {
	t.Helper()
	u, err := user.Lookup("postgres")
	if err != nil {
		t.Fatal(err)
	}
	uid, err = strconv.Atoi(u.Uid)
	if err != nil {
		t.Fatal(err)
	}
	gid, err = strconv.Atoi(u.Gid)
	if err != nil {
		t.Fatal(err)
	}
	return uid, gid
}

// without are the members but for one.
func (d *database) without(out *member) []*member {
	var in []*member
	for _, m := range d.members {
		if m != out {
			in = append(in, m)
		}
	}
	return in
}

// await tries until there is no error. It pauses between tries, because each one costs a query
// in PostgreSQL or a password check in Pando.
func (d *database) await(what string, try func() error) {
	d.t.Helper()
	pause := time.Tick(200 * time.Millisecond)
	d.pandos.Await(what, patience, func() error {
		err := try()
		if err != nil {
			<-pause
		}
		return err
	})
}

// awaitLeader waits until, by what each of the members says of itself, one leads and the others follow it in its timeline.
func (d *database) awaitLeader(among ...*member) {
	d.t.Helper()
	d.await("a leader of the database", func() error {
		said := map[*member]status{}
		var leader *member
		for _, m := range among {
			s, err := m.status()
			if err != nil {
				return fmt.Errorf("%v: %w", m, err)
			}
			said[m] = s
			if s.leads() {
				leader = m
			}
		}
		for _, m := range among {
			if leader == nil || m != leader && !said[m].follows(said[leader].Timeline) {
				return fmt.Errorf("they say %v", said)
			}
		}
		d.leader, d.timeline = leader, said[leader].Timeline
		return nil
	})
}

// awaitRefreshed waits until the leader has refreshed its key in Pando twice, the second time knowing of the first.
func (d *database) awaitRefreshed() {
	d.t.Helper()
	var last time.Time
	for range 3 {
		d.await("the leader's key is refreshed", func() error {
			name, ends, err := d.api.leader()
			if err != nil {
				return err
			}
			if name != d.leader.name {
				d.t.Fatalf("%s is %q, not %v", leaderKey, name, d.leader)
			}
			if ends.Sub(last) < refreshed {
				return fmt.Errorf("still ends at %v", last)
			}
			last = ends
			return nil
		})
	}
}

// killLeader kills the leader at a time when its key is about to expire. The others go on with the long TTL.
func (d *database) killLeader() {
	d.t.Helper()
	own := d.api
	if own.name() != d.leader.API { // in a shared directory, v2 does not show when a lease ends
		own = newV3(d.t, d.pandos)
	}
	d.await("the short TTL is set", func() error { return d.leader.setTTL(shortTTL) })
	d.await("the leader's key has the short TTL", func() error {
		_, ends, err := own.leader()
		if err == nil && time.Until(ends) > shortTTL {
			return fmt.Errorf("still ends at %v", ends)
		}
		return err
	})
	d.leader.kill()
	d.await("the long TTL is set", func() error { return d.without(d.leader)[0].setTTL(longTTL) })
}

// write runs a statement on the leader.
func (d *database) write(statement string) {
	d.t.Helper()
	if out, err := d.leader.sql(statement); err != nil {
		d.t.Fatalf("%v: %s: %v\n%s", d.leader, statement, err, out)
	}
}

// record writes a step down and waits until every member that runs knows all of them, in order: a write that was
// answered is never lost, and replication goes on.
func (d *database) record(step string) {
	d.t.Helper()
	d.steps = append(d.steps, step)
	d.write("INSERT INTO steps VALUES ($$" + step + "$$)")
	want := strings.Join(d.steps, "\n")
	for _, m := range d.members {
		if m.process == nil {
			continue
		}
		d.await(fmt.Sprintf("%v knows step %s", m, step), func() error {
			if got, err := m.sql("SELECT step FROM steps"); err != nil || got != want {
				return fmt.Errorf("%v\n%s", err, got)
			}
			return nil
		})
	}
}

// sql asks the member's own PostgreSQL.
func (m *member) sql(statement string) (string, error) {
	host, port, _ := strings.Cut(m.Postgres, ":")
	cmd := exec.Command(m.Bin()+"/psql", "--no-psqlrc", "--tuples-only", "--no-align", "--quiet", "--username", "postgres",
		"--dbname", "postgres", "--host", host, "--port", port, "--command", statement)
	cmd.Env = append(os.Environ(), fmt.Sprint("PGCONNECT_TIMEOUT=", patience.Seconds()))
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}
