//go:build long

package consistency

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

const (
	// good and bad have the same CRC-32C, so only a comparison finds the change: as if the value had
	// gone wrong in memory. flipped has another.
	good, bad = "the right value", "wrong 00348fDHd"
	flipped   = "the right valud"
	often     = "--corrupt-check-time=100ms"
	never     = "--corrupt-check-time=0"
	unchecked = "--experimental-initial-corrupt-check=false"
)

// padding gives a v3 value a page of its own. bbolt reads a smaller bucket from a copy in memory.
var padding = strings.Repeat(".", 2000)

func client(t *testing.T, members ...*cluster.Member) *clientv3.Client {
	return content.Connect(t, cluster.Endpoints(members)...)
}

// withKeys starts a cluster that has the key k in both APIs.
func withKeys(t *testing.T, o cluster.Options) (*cluster.Cluster, []*cluster.Member) {
	c := cluster.Start(t, o)
	c.Members()[0].MustPut("/k", good)
	must.Return(t)(client(t, c.Members()[0]).Put(server.Context(t), "k", good+padding))
	hasKey(t, c.Members()...)
	return c, c.Members()
}

func hasKey(t *testing.T, members ...*cluster.Member) {
	t.Helper()
	for _, m := range members {
		if r, err := client(t, m).Get(server.Context(t), "k"); err != nil || r.Count != 1 || string(r.Kvs[0].Value) != good+padding {
			t.Fatalf("%v: %v, %v", m, r, err)
		}
	}
}

// alter overwrites a value in a member's database, in place, as a bad disk does.
func alter(t *testing.T, m *cluster.Member, from, to string) {
	name := filepath.Join(m.Dir, "member", "snap", "db")
	var data []byte
	server.Until(t, "the value is in the file", func() bool {
		data, _ = os.ReadFile(name)
		return bytes.Contains(data, []byte(from))
	})
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	must.Return(t)(file, err)
	defer file.Close()
	for _, at := range regexp.MustCompile(from).FindAllIndex(data, -1) {
		must.Return(t)(file.WriteAt([]byte(to), int64(at[0])))
	}
}

// neverServes reads from a starting member until it says that it is quarantined.
func neverServes(t *testing.T, m *cluster.Member) {
	t.Helper()
	server.Until(t, "the member refuses", func() bool {
		r, err := m.Request(cluster.Patience, "POST", "/v3/kv/range", `{"key":"aw==","serializable":true}`)
		if err == nil && r.Status == 200 {
			t.Fatalf("%v has served %s", m, r.Body)
		}
		return err == nil && bytes.Contains(r.Body, []byte("corrupt cluster"))
	})
}

// alarms waits until a member lists so many alarms CORRUPT.
func alarms(t *testing.T, m *cluster.Member, n int) {
	t.Helper()
	c := client(t, m)
	server.Eventually(t, fmt.Sprint(m, " lists ", n, " alarms"), func() error {
		r, err := c.AlarmList(server.Context(t))
		if err == nil && (len(r.Alarms) != n || n > 0 && r.Alarms[0].Alarm != pb.AlarmType_CORRUPT) {
			err = fmt.Errorf("%v", r.Alarms)
		}
		return err
	})
}

// agree waits until each member has agreed with a majority in a round that began after the call.
// None may have raised an alarm.
func agree(t *testing.T, members ...*cluster.Member) {
	t.Helper()
	for _, m := range members {
		server.AwaitRound(t, m.Endpoint, "pando_members_agreed_timestamp_seconds")
		if strings.Contains(m.Log(), "CORRUPT") {
			t.Fatalf("%v has raised a false alarm", m)
		}
	}
}

// replace is the cure that the alarm names.
func replace(c *cluster.Cluster, m, through *cluster.Member) {
	c.Remove(m, through)
	m.Kill()
	m.Wipe()
	c.AddAgain(m, through)
	m.Start()
}
