//go:build long

package consistency

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap/snappb"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestDamagedMemberNeverServes(t *testing.T) {
	t.Parallel()
	c, all := withKeys(t, cluster.Options{Size: 3, Insist: true})
	m := all[2]
	m.Stop()
	alter(t, m, good, bad)
	m.Launch()
	neverServes(t, m)
	m.AwaitLog("run `pando rejoin`")
	server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 503, "differs from the majority")
	server.AwaitAnswer(t, m.Endpoint+"/v2/snapshot", 503, "differs from the majority")
	server.AwaitAnswer(t, m.Endpoint+"/health?serializable=true", 503, "ALARM CORRUPT")
	server.AwaitAnswer(t, m.Endpoint+"/readyz", 503, "[-]data_corruption")
	server.AwaitAnswer(t, m.Endpoint+"/livez", 200, "ok")
	server.AwaitAnswer(t, m.Endpoint+"/metrics", 200, "\npando_quarantined 1")
	server.AwaitAnswer(t, all[0].Endpoint+"/metrics", 200, "\npando_members_differing 1")
	server.AwaitAnswer(t, all[0].Endpoint+"/health", 200, `{"health": "true"}`)
	server.AwaitAnswer(t, all[0].Endpoint+"/ui/cluster.json", 200, `"differs":"differs from the majority`)
	must.Return(t)(client(t, m).AlarmDisarm(server.Context(t), &clientv3.AlarmMember{}))
	alarms(t, m, 1)
	alarms(t, all[0], 1)
	anyMember := client(t, all...)
	for range 10 {
		must.Return(t)(anyMember.Get(server.Context(t), "k"))
	}

	m.Kill()
	out, err := exec.Command(server.Build(t), "backup", "--data-dir", m.Dir, "--backup-dir", t.TempDir()).CombinedOutput()
	if err == nil || !bytes.Contains(out, []byte("back up another member")) {
		t.Errorf("a backup of the directory: %v: %s", err, out)
	}
	c.Isolate(m)
	m.Launch()
	neverServes(t, m)
	c.Heal()

	replace(c, m, all[0])
	hasKey(t, all...)
	alarms(t, all[0], 0)
}

// TestV2Differs: a value went wrong in memory, and into a snapshot with a good checksum.
func TestV2Differs(t *testing.T) {
	t.Parallel()
	_, all := withKeys(t, cluster.Options{Size: 3, Args: []string{"--snapshot-count=2"}})
	m := all[2]
	newest := func() (name string, data []byte) {
		if names, _ := filepath.Glob(filepath.Join(m.Dir, "member", "snap", "*.snap")); len(names) > 0 {
			name = names[len(names)-1]
			data, _ = os.ReadFile(name)
		}
		return name, data
	}
	server.Until(t, "a snapshot has the key", func() bool {
		m.MustPut("/other", "")
		_, data := newest()
		return bytes.Contains(data, []byte(good))
	})
	m.Stop()
	name, data := newest()
	var file snappb.Snapshot
	must.Succeed(t, proto.Unmarshal(bytes.ReplaceAll(data, []byte(good), []byte(bad)), &file))
	file.Crc = new(crc32.Checksum(file.Data, crc32.MakeTable(crc32.Castagnoli)))
	data, err := proto.Marshal(&file)
	must.Return(t)(data, err)
	must.Succeed(t, os.WriteFile(name, data, 0o600))
	m.Launch()
	neverServes(t, m)
	m.AwaitLog(`"v2 keys"`)
}

func TestLeaderIsDamagedWhileItRuns(t *testing.T) {
	t.Parallel()
	c, _ := withKeys(t, cluster.Options{Size: 3, Args: []string{often}})
	m := c.AwaitLeader()
	other := c.Without(m)[0]
	v2, err := (&http.Client{Timeout: server.Patience}).Get(m.Endpoint + "/v2/keys/k?wait=true&stream=true")
	must.Return(t)(v2, err)
	defer v2.Body.Close()
	v3, err := pb.NewWatchClient(client(t, m).ActiveConnection()).Watch(server.Context(t))
	must.Return(t)(v3, err)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}
	must.Succeed(t, v3.Send(&pb.WatchRequest{RequestUnion: create}))
	must.Return(t)(v3.Recv())

	alter(t, m, good, bad)
	if _, err := v3.Recv(); !strings.Contains(fmt.Sprint(err), "corrupt cluster") {
		t.Fatalf("the v3 watch ended with %v", err)
	}
	if _, err := io.ReadAll(v2.Body); strings.Contains(fmt.Sprint(err), "Timeout") {
		t.Fatal("the v2 watch has not ended")
	}
	c.AwaitLeader(c.Without(m)...)
	other.MustPut("/later", "written meanwhile")

	alter(t, m, bad, good)
	server.AwaitAnswer(t, m.Endpoint+"/v2/keys/later?wait=true&waitIndex=1", 200, "written meanwhile")
	hasKey(t, m)
	alarms(t, other, 0)
}

func TestNoMajorityStopsNobody(t *testing.T) {
	t.Parallel()
	_, all := withKeys(t, cluster.Options{Size: 3, Args: []string{often}})
	all[2].Stop()
	m := all[1]
	alter(t, m, good, bad)
	for _, m := range all[:2] {
		alarms(t, m, 2)
		server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 200, good)
		server.AwaitAnswer(t, m.Endpoint+"/readyz", 200, "ok")
	}
	all[2].Start()
	server.AwaitAnswer(t, m.Endpoint+"/health", 503, "CORRUPT")
	alarms(t, all[0], 1)

	// The operator can overrule the verdict in two ways.
	m.Stop()
	m.Start(unchecked, never)
	server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 200, good)
	m.Stop()
	m.Start("--force-new-cluster")
	server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 200, good)
}

// TestCopyDecidesNoTie: a member that is added during a tie copies the leader, here the wrong side.
func TestCopyDecidesNoTie(t *testing.T) {
	t.Parallel()
	c, _ := withKeys(t, cluster.Options{Size: 2, Args: []string{often}, Insist: true})
	wrong := c.AwaitLeader()
	right := c.Without(wrong)[0]
	alter(t, wrong, good, bad)
	alarms(t, right, 2)
	added := c.Add(wrong)
	added.Start()
	server.Until(t, "the new member votes", func() bool {
		r, err := client(t, added).MemberList(server.Context(t))
		return err == nil && !slices.ContainsFunc(r.Members, (*pb.Member).GetIsLearner)
	})
	added.Kill()
	added.Start()
	alarms(t, added, 3)
	alarms(t, right, 3)
	hasKey(t, right)

	for _, m := range []*cluster.Member{added, wrong} {
		c.Remove(m, right)
	}
	alarms(t, right, 0)
	hasKey(t, right)
}

// TestQuarantinedMemberHandsItsLogOver: the sound follower has missed writes when the leader dies. It
// needs the quarantined member's vote, its entries and its acknowledgements.
func TestQuarantinedMemberHandsItsLogOver(t *testing.T) {
	t.Parallel()
	c, all := withKeys(t, cluster.Options{Size: 3, Args: []string{often}})
	damaged := all[2]
	damaged.Stop()
	alter(t, damaged, good, bad)
	leader := c.AwaitLeader(all[:2]...)
	behind := c.Without(leader, damaged)[0]
	damaged.Launch()
	neverServes(t, damaged)
	damaged.AwaitLog("serves no keys") // it refuses first, then saves the verdict, then logs it
	behind.Kill()
	leader.MustPut("/missed", "acknowledged")
	leader.Kill()
	damaged.Kill()
	damaged.Launch()
	behind.Start()
	server.AwaitAnswer(t, behind.Endpoint+"/v2/keys/missed?quorum=true", 200, "acknowledged")
	behind.MustPut("/later", "")
	hasKey(t, behind)
	server.AwaitAnswer(t, behind.Endpoint+"/v2/stats/self", 200, "StateLeader")
	neverServes(t, damaged)
}

func TestHealthDuringNoSpace(t *testing.T) {
	t.Parallel()
	_, all := withKeys(t, cluster.Options{Size: 1, Args: []string{"--quota-backend-bytes=1000000", "--auto-compaction-retention=0"}})
	m, kv := all[0], client(t, all[0])
	server.Until(t, "the quota is used up", func() bool {
		_, err := kv.Put(server.Context(t), "large", strings.Repeat("x", 100_000))
		return err != nil
	})
	server.AwaitAnswer(t, m.Endpoint+"/health", 503, "ALARM NOSPACE")
	server.AwaitAnswer(t, m.Endpoint+"/health?exclude=NOSPACE", 200, `{"health": "true"}`)
	deleted, err := kv.Delete(server.Context(t), "large")
	must.Return(t)(deleted, err)
	must.Return(t)(kv.Compact(server.Context(t), deleted.Header.Revision))
	server.AwaitAnswer(t, m.Endpoint+"/health", 200, `{"health": "true"}`)
}
