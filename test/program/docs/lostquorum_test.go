package docs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

// countVoters prints how many members vote.
const countVoters = "ETCDCTL_API=3 etcdctl member list | grep -c 'false$'"

// startWithInit starts a cluster of n members with --init and --join. node1 keeps its --init.
func (s *session) startWithInit(n int) {
	for i := 1; i <= n; i++ {
		h := s.host(fmt.Sprint("node", i))
		h.unit = fmt.Sprintf("pando --name %s --data-dir /var/lib/pando"+
			" --listen-peer-urls https://%[2]s:2380 --initial-advertise-peer-urls https://%[2]s:2380"+
			" --listen-client-urls https://%[2]s:2379 --advertise-client-urls https://%[2]s:2379", h.name, h.address())
		setting := "PANDO_INIT=true"
		if i > 1 {
			setting = "PANDO_JOIN=" + s.do(s.host("node1"), "pando token")
		}
		s.do(h, "echo "+setting+" >>/etc/default/pando")
		s.do(h, "systemctl start pando")
	}
}

// latest returns the machine that the page's rule chooses from the outputs of `pando inspect`.
func latest(outputs map[string]string) (machine string) {
	var highest []int
	for name, output := range outputs {
		found := logEnd.FindStringSubmatch(output)
		term, _ := strconv.Atoi(found[1]) // both are digits
		entry, _ := strconv.Atoi(found[2])
		if end := []int{term, entry}; slices.Compare(end, highest) > 0 {
			machine, highest = name, end
		}
	}
	return machine
}

// TestLostQuorum follows the forced start of 1.15.0's manual. Of the two survivors, only node2 has the last writes.
func TestLostQuorum(t *testing.T) {
	need.Long(t)
	for name, kind := range map[string]struct {
		start func(*session, int)
		grow  string
	}{
		"etcd's flags": {(*session).startWithEtcdFlags, "lost-quorum-add"},
		"init":         {(*session).startWithInit, "lost-quorum-join"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSession(t)
			kind.start(s, 5)
			behind, newest := s.host("node1"), s.host("node2")
			newest.await(countVoters, "5")
			s.do(behind, "pando set /x stale")
			behind.stop(syscall.SIGTERM)
			newest.await("pando set /x 1 && pando set --v3 y 2", "1\n2")
			newest.await("pando --no-sync get /x && pando --no-sync get --v3 y", "1\n2")
			for _, lost := range []string{"node3", "node4", "node5"} {
				s.host(lost).stop(syscall.SIGKILL)
			}

			shown, printed := map[string]string{}, map[string]string{}
			for _, step := range manual.Session(t, "lost-quorum-compare") {
				shown[step.Machine], printed[step.Machine] = step.Output, s.run(step)
			}
			forced := manual.Session(t, "lost-quorum-force")[0].Machine
			if latest(printed) != newest.name || latest(shown) != forced {
				t.Fatalf("the page shows %q and forces %s, and the survivors print %q", shown, forced, printed)
			}
			s.follow("lost-quorum-force", "lost-quorum-check", kind.grow)

			// A lost machine returns with its old data, and gets the commands of node1.
			third := strings.NewReplacer("node1", "node3", "10.0.0.1", "10.0.0.3")
			for _, step := range manual.Session(t, kind.grow) {
				s.run(manual.Step{
					Machine: third.Replace(step.Machine), Command: third.Replace(step.Command), Output: third.Replace(step.Output),
				})
			}
			newest.await(countVoters, "3")
			newest.stop(syscall.SIGTERM)
			behind.await("pando get --quorum /x && pando get --v3 y && pando set /z 3", "1\n2\n3")

			if kept := s.do(newest, "pando inspect /var/lib/pando/.keep/copy | tail -1"); kept != printed[newest.name] {
				t.Errorf("in the safety copy, %s, but before the forced start, %s", kept, printed[newest.name])
			}
			if kept := s.do(behind, "pando inspect /var/lib/pando/.keep/old | tail -1"); kept != printed[behind.name] {
				t.Errorf("in the old directory, %s, but before the move, %s", kept, printed[behind.name])
			}
		})
	}
}

// TestLostQuorumRefusals: the recipe forces no empty directory, and overwrites nothing that an earlier attempt has saved.
func TestLostQuorumRefusals(t *testing.T) {
	for _, c := range []struct{ name, block, directories string }{
		{"no data", "lost-quorum-force", "/var/lib/pando"},
		{"an earlier copy", "lost-quorum-force", "/var/lib/pando/member /var/lib/pando/.keep/copy/member"},
		{"an earlier move before a join", "lost-quorum-join", "/var/lib/pando/member /var/lib/pando/.keep/old/member"},
		{"an earlier move before an addition", "lost-quorum-add", "/var/lib/pando/member /var/lib/pando/.keep/old/member"},
	} {
		steps, h := manual.Session(t, c.block), newHost(t, "node1")
		prelude := manual.Block(t, "set-aside") + "systemctl() { echo called; }; mkdir -p " + c.directories + " || exit 0; "
		out, err := h.shell(prelude + steps[len(steps)-1].Command)
		if err == nil || strings.Contains(out, "called") {
			t.Errorf("%s: the step ends with %v, and prints %s", c.name, err, out)
		}
		if settings := must.Read(t, h.settings()); len(settings) > 0 {
			t.Errorf("%s: the step has written %s", c.name, settings)
		}
	}
}
