//go:build long

package proxies

import (
	"encoding/json"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// The standby's member hangs. The balancer keeps the old connections, and sends new connections elsewhere.
func TestStandbyTakesOverBehindAHungMember(t *testing.T) {
	const ttl = 10 * time.Second // the default
	for _, program := range []string{"haproxy", "nginx"} {
		t.Run(program, func(t *testing.T) {
			network(t, program)
			members := startMembers(t)
			run(t, program, strings.Replace(manual.Block(t, "balancer-"+program), "on-marked-down shutdown-sessions", "", 1), balancer)
			var self struct{ Name string }
			must.Succeed(t, json.NewDecoder(site{t: t, url: "http://" + balancer}.want(200, "GET /v2/stats/self")).Decode(&self))
			hung, healthy := members[self.Name[1]-'1'], members[(self.Name[1]-'0')%3]
			elect := func(args string) *server.Server {
				return server.LaunchCommand(t, args, exec.Command(server.Build(t), strings.Fields("--no-sync elect "+args)...))
			}
			leader := elect("--ttl 1h --timeout 1m --endpoints " + healthy.Endpoint + " /leader first-leader")
			leader.AwaitLog(t, "first-leader")
			standby := elect("--endpoints " + balancer + " /leader second-leader")
			server.AwaitWatchers(t, hung.Endpoint, 1)

			hung.Signal(syscall.SIGSTOP)
			defer hung.Kill()
			if program == "nginx" { // it has no health check, and leaves only a machine that takes no connections
				must.Run(t, "ip", "address", "delete", "10.0.0."+self.Name[1:]+"/32", "dev", "lo")
			}
			server.Eventually(t, "the other members have a leader", func() error {
				_, err := server.FetchOK(server.HTTPClient(nil), "GET", healthy.Endpoint+"/v2/keys/leader?quorum=true", "")
				return err
			})
			resigned := time.Now()
			leader.Signal(syscall.SIGTERM)
			standby.AwaitLog(t, "second-leader")
			timing.AtMost(t, "the takeover", time.Since(resigned), 3*ttl)
		})
	}
}
