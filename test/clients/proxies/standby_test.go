//go:build long

package proxies

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// awaitWatchedMember returns the position of the member that serves a watch.
func awaitWatchedMember(t *testing.T, members []*server.Server) (at int) {
	server.Until(t, "a member serves a watch", func() bool {
		at = slices.IndexFunc(members, func(m *server.Server) bool {
			return bytes.Contains(server.Do(t, m.Endpoint, "GET", "/v2/stats/store").Body, []byte(`"watchers":1`))
		})
		return at >= 0
	})
	return at
}

// The standby's member hangs. The balancer keeps the old connections, and sends new connections elsewhere.
func TestStandbyTakesOverBehindAHungMember(t *testing.T) {
	const ttl = 10 * time.Second // the default
	for name, omitted := range map[string]string{
		"haproxy": "on-marked-down shutdown-sessions", "nginx": "", "nginx-unhashed": "hash $remote_addr;",
	} {
		t.Run(name, func(t *testing.T) {
			program, _, _ := strings.Cut(name, "-")
			network(t, program)
			members := startMembers(t)
			run(t, program, strings.Replace(manual.Block(t, "balancer-"+program), omitted, "", 1), balancer)
			site{t: t, url: members[0].Endpoint}.want(201, "PUT /v2/keys/leader value=first-leader")
			args := strings.Fields("--no-sync elect --endpoints " + balancer + " /leader second-leader")
			standby := server.LaunchCommand(t, "standby", exec.Command(server.Build(t), args...))
			at := awaitWatchedMember(t, members)
			hung, healthy := members[at], members[(at+1)%len(members)]

			hung.Signal(syscall.SIGSTOP)
			defer hung.Kill()
			if name == "nginx" { // it has no health check, and leaves only a machine that takes no connections
				must.Run(t, "ip", "address", "delete", fmt.Sprintf("10.0.0.%d/32", at+1), "dev", "lo")
			}
			server.Eventually(t, "the other members have a leader", func() error {
				_, err := server.FetchOK(server.HTTPClient(nil), "GET", healthy.Endpoint+"/v2/keys/leader?quorum=true", "")
				return err
			})
			resigned := time.Now()
			site{t: t, url: healthy.Endpoint}.want(200, "DELETE /v2/keys/leader")
			standby.AwaitLog(t, "second-leader")
			timing.AtMost(t, "the takeover", time.Since(resigned), 3*ttl)
		})
	}
}
