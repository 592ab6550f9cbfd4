//go:build long

package gateways

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/wait"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	anyWrite = `^(PUT|POST) /v2/|/(Txn|Put)$`
	anyPoll  = `wait=true|/Watch$`
)

// In a command line, $G is the gateway, $M the member, and $D the trial's directory.
var commands = []struct {
	name, line, target string
	check              func(trial)
}{
	{"write", "-o json set $D/src/k new", anyWrite, trial.writesOnce},
	{"swap", "-o json set --swap-with-value old $D/src/k new", anyWrite, trial.writesOnce},
	{"watch", "watch -r $D/src", anyPoll, trial.printsOrExplains},
	{"watch forever", "watch -r --forever $D/src", anyPoll, trial.printsEachEvent},
	{"exec-watch", "exec-watch -r --serial $D/src -- printenv ETCD_WATCH_VALUE", anyPoll, trial.printsEachEvent},
	{"get", "get --wait $D/src/a", anyPoll, trial.printsTheValue},
	{"mirror from", "mirror $G$D/src $M$D/copy", anyPoll, trial.copies},
	{"mirror to", "mirror $M$D/src $G$D/copy", anyWrite, trial.copies},
}

// trial is one command in one cell.
type trial struct {
	*testing.T
	gateway *gateway
	direct  keyspace.Space
	dir     string
	command *server.Server
}

func overTCP(t *testing.T, s *server.Server) network {
	return network{member: strings.TrimPrefix(s.Endpoint, "http://"), listen: func() (net.Listener, string) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must.Succeed(t, err)
		return l, l.Addr().String()
	}}
}

func launch(t *testing.T, line string) *server.Server {
	return server.LaunchCommand(t, "pando "+line, exec.Command(server.Build(t), strings.Fields(line)...))
}

// bothAPIs takes the name of a user whose password is pw, or "".
func bothAPIs(t *testing.T, s *server.Server, user string) map[string]keyspace.Space {
	cfg := client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience, Username: user, Password: "pw"}
	v2, err := client.New(cfg)
	must.Succeed(t, err)
	v3, err := keyspace.NewV3(cfg, func(string) {})
	must.Succeed(t, err)
	t.Cleanup(func() { _ = v3.Close() })
	return map[string]keyspace.Space{"v2": &keyspace.V2{Client: v2}, "v3": v3}
}

// The trials mostly wait, so they all run at once. Only a few processes start at a time.
func TestCommands(t *testing.T) {
	t.Parallel()
	// A watch may be frozen for a minute, while hundreds of other trials write.
	s := server.Start(t, server.Options{Args: []string{"--event-history", "100000"}})
	starting := make(chan struct{}, 4)
	var all sync.WaitGroup
	defer all.Wait()
	for api, direct := range bothAPIs(t, s, "") {
		for i, command := range commands {
			if command.name == "get" && api == "v3" { // --wait is only for v2
				continue
			}
			for j, c := range cells() {
				run := func(t *testing.T) {
					starting <- struct{}{}
					started := sync.OnceFunc(func() { <-starting })
					defer started()
					tr := trial{T: t, direct: direct, dir: fmt.Sprintf("/%s-%d-%d", api, i, j)}
					tr.gateway = startGateway(t, overTCP(t, s), c, command.target)
					tr.start(command.line)
					started()
					if api == "v3" && c.repeats() && command.target == anyWrite {
						tr.failsAtTheRedirect()
					} else {
						command.check(tr)
					}
				}
				all.Go(func() { t.Run(fmt.Sprint(api, ",", command.name, ",", c), run) })
			}
		}
	}
}

// start returns when the command has sent the request that meets the fault.
func (tr *trial) start(line string) {
	g := tr.gateway
	tr.set("k", "old")
	endpoints := g.endpoints[0]
	if g.target.String() == anyWrite { // a second endpoint invites a second write, but would help a watch
		endpoints += "," + g.endpoints[1]
	}
	line = fmt.Sprintf("--no-sync --timeout 15s --total-timeout 1h --endpoints $G --v3=%t %s", tr.direct.Flat(), line)
	tr.command = launch(tr.T, strings.NewReplacer("$G", endpoints, "$M", "http://"+g.member, "$D", tr.dir).Replace(line))
	server.Until(tr, "the request comes", func() bool { return g.matches.Load() > 0 })
}

func (tr trial) set(name, value string) {
	must.Return(tr)(tr.direct.Set(tr.Context(), tr.dir+"/src/"+name, value, client.SetOptions{}))
}

func (tr trial) has(name, value string) bool {
	r, err := tr.direct.Get(tr.Context(), tr.dir+name, client.GetOptions{})
	return err == nil && r.Node.Value == value
}

// await fails at once if the command ends before a condition holds.
func (tr trial) await(what string, holds func() bool) {
	tr.Helper()
	deadline := time.Now().Add(3 * server.Patience)
	for range wait.Ticks(tr.Context(), time.Second/2) { // hundreds of trials wait at once
		ended := !tr.command.Running()
		if holds() {
			return
		}
		if ended || time.Now().After(deadline) {
			tr.Fatalf("waited in vain until %s; the command has ended: %t", what, ended)
		}
	}
}

func (tr trial) exitCode() int {
	tr.await("the command ends", func() bool { return !tr.command.Running() })
	return tr.command.ExitCode(tr)
}

func (tr trial) printed(text string) int { return strings.Count(tr.command.Log(), text) }

// failsAtTheRedirect is for gRPC, which follows none.
func (tr trial) failsAtTheRedirect() {
	status := tr.exitCode()
	if status == 0 || tr.printed(fmt.Sprint(": ", tr.gateway.fault)) == 0 || !tr.has("/src/k", "old") {
		tr.Errorf("status %d, or the redirect is not named, or the key has changed", status)
	}
}

func (tr trial) writesOnce() {
	status := tr.exitCode()
	if tr.gateway.repeats() {
		if status != 0 || !tr.has("/src/k", "new") {
			tr.Errorf("status %d, or the key has not changed", status)
		}
		return
	}
	if sent := tr.gateway.matches.Load(); sent != 1 {
		tr.Errorf("the write was sent %d times", sent)
	}
	if status == 0 || tr.printed(`"unknownOutcome":true`) == 0 {
		tr.Errorf("status %d, and the outcome is not called unknown", status)
	}
	server.Until(tr, "the key is as the member was told", func() bool { return tr.has("/src/k", "new") == tr.gateway.after })
}

// change makes the event that the fault may swallow, and another event.
func (tr trial) change() {
	server.Until(tr, "the fault happens", tr.gateway.struck.Load)
	tr.set("a", swallowed)
	tr.set("b", "second-value")
}

// printsOrExplains is for a watch that ends with the first event. If the member has never told the
// client where the watch began, a retry watches from then on, and so needs a later event.
func (tr trial) printsOrExplains() {
	tr.change()
	began := tr.direct.Flat() || (tr.gateway.silent() && tr.gateway.after)
	tr.await("the watch ends", func() bool {
		if !began && !tr.gateway.silent() {
			tr.set("a", swallowed)
		}
		return !tr.command.Running()
	})
	switch status := tr.command.ExitCode(tr); {
	case status == 0 && (!began || tr.printed(swallowed) == 1):
	case status != 0 && !began && tr.printed("Error:") == 1:
	default:
		tr.Errorf("status %d, with the wrong output", status)
	}
}

func (tr trial) printsEachEvent() {
	tr.change()
	tr.await("the second event is printed", func() bool { return tr.printed("second-value") > 0 })
	if times := tr.printed(swallowed); times != 1 {
		tr.Errorf("the first event is printed %d times", times)
	}
}

func (tr trial) printsTheValue() {
	tr.set("a", swallowed)
	if status := tr.exitCode(); status != 0 || tr.printed(swallowed) != 1 {
		tr.Errorf("status %d, or the value is missing", status)
	}
}

func (tr trial) copies() {
	tr.change()
	tr.await("the copy is complete", func() bool {
		return tr.has("/copy/b", "second-value") && tr.has("/copy/a", swallowed) && tr.has("/copy/k", "old")
	})
}
