package formats

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/fixtures"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// The members of a recorded cluster have stored their peer addresses, so they need a network in which
// those addresses are free.
func TestMain(m *testing.M) { os.Exit(netns.RunIfAllowed(m)) }

// startCluster starts the three members whose data directories are in dir.
func startCluster(t *testing.T, binary, dir string) (members []*server.Server) {
	var initial []string
	for i := range 3 {
		initial = append(initial, fmt.Sprintf("m%d=http://127.0.0.1:%d", i, 2381+i))
	}
	for i := range 3 {
		name := fmt.Sprint("m", i)
		members = append(members, server.Launch(t, server.Options{
			Binary: binary, Name: name, Dir: filepath.Join(dir, name),
			Client: fmt.Sprint("127.0.0.1:", 2371+i), Peer: fmt.Sprint("127.0.0.1:", 2381+i),
			Bootstrap: []string{"--initial-cluster", strings.Join(initial, ",")},
			Args:      []string{"--snapshot-count=50", "--election-timeout=3000"},
		}))
	}
	for _, m := range members {
		must.Succeed(t, m.Ready(server.Patience))
	}
	return members
}

// TestRecordCluster is TestRecord for a cluster, which is killed with passwords in both APIs. One
// member has missed the last writes, and the start of the passwords.
func TestRecordCluster(t *testing.T) {
	need.Test(t, netns.Own())
	binary, dir := beginRecording(t)
	members := startCluster(t, binary, dir)
	s := members[0]
	prepare(t, s)
	write(t, s, "on all members", 60)
	must.Succeed(t, members[2].Stop())
	server.Eventually(t, "a write without the third member", func() error {
		_, err := server.FetchOK(http.DefaultClient, http.MethodPut, s.Endpoint+"/v2/keys/majority", "")
		return err
	})
	show(t, s, write(t, s, "on two members", 10)).save(t, dir)
	turnPasswordsOn(t, s, true)
	members[0].Kill()
	members[1].Kill()
	archive(t, dir, fixtures.OfCluster(server.LastVersion()))
	clusterContinues(t, dir)
}

// TestEveryClusterContinues upgrades each recorded cluster with all its members stopped. The clusters
// have the same addresses, so they run one at a time.
func TestEveryClusterContinues(t *testing.T) {
	need.Full(t)
	need.Test(t, netns.Own())
	for _, name := range fixtures.EveryCluster(t) {
		t.Run(name, func(t *testing.T) { clusterContinues(t, fixtures.Unpack(t, name)) })
	}
}

func clusterContinues(t *testing.T, dir string) {
	want := loadShown(t, dir)
	members := startCluster(t, "", dir)
	for _, m := range members {
		server.AwaitAnswer(t, m.Endpoint+"/v2/auth/users", http.StatusUnauthorized, "")
	}
	if want.V3 != nil {
		for _, m := range members {
			if _, err := content.Connect(t, m.Endpoint).Get(server.Context(t), "filled/last"); err == nil {
				t.Errorf("%s serves v3 without a password", m.Endpoint)
			}
		}
		root := clientv3.Config{Endpoints: []string{members[2].Endpoint}, Username: "root", Password: "secret"}
		must.Return(t)(content.ConnectWith(t, root).AuthDisable(server.Context(t)))
	}
	server.Send(t, http.MethodDelete, members[2].Endpoint+"/v2/auth/enable", "", "Authorization", server.BasicAuth(login))
	for _, m := range members {
		server.AwaitAnswer(t, m.Endpoint+"/v2/auth/users", http.StatusOK, "")
		expectData(t, m, want, content.Read(t, m.Endpoint, 0))
	}
}
