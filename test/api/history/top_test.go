package history

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// agent sends a request as one of many clients behind a balancer. The response stays open.
func (u user) agent(name int, method, target, body string) *http.Response {
	r, _ := http.NewRequest(method, u.endpoint+target, strings.NewReader(body))
	r.Header.Set("X-Forwarded-For", fmt.Sprint("agent-", name))
	response, err := http.DefaultClient.Do(r)
	must.Succeed(u.t, err)
	return response
}

func TestTopShowsWhatAgentsAskFor(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Size: 3}).Members()
	at := func(i int) user { return user{t: t, endpoint: m[i%3].Endpoint} }
	const odd = "/\x1b[2J\n<b>\t"
	for i := range 50 {
		at(i).agent(i, "PUT", fmt.Sprint("/v2/keys/agents/", i), "").Body.Close()
		key := map[int]string{7: "/confg", 8: odd, 9: "/" + strings.Repeat("k", 5000)}[i]
		defer at(i).agent(i, "GET", "/v2/keys"+(&url.URL{Path: key}).EscapedPath()+"?wait=true", "").Body.Close()
	}
	v3 := at(1).v3()
	<-v3.Watch(metadata.AppendToOutgoingContext(t.Context(), "x-forwarded-for", "agent-51"), "confg3", clientv3.WithCreatedNotify())
	poller := metadata.AppendToOutgoingContext(t.Context(), "x-forwarded-for", "agent-52")

	pace := time.NewTicker(time.Second / 200)
	defer pace.Stop()
	server.Eventually(t, "the agents' keys", func() error {
		for range 100 {
			<-pace.C
			at(1).agent(1, "GET", "/v2/keys/hammered", "").Body.Close()
			must.Return(t)(v3.Get(poller, "hammered3"))
		}
		at(0).agent(50, "POST", "/v2/txn", `{"ops":[{"method":"PUT","key":"/first"}]}`).Body.Close()
		table, _ := at(0).pando("top", "--once")
		for _, row := range []string{
			`^ADDRESS +USER +API +REQUESTS/10s +BYTES/10s +WATCHES +METHOD +KEY +WATCHED$`,
			`agent-1 .* 1 +GET +/hammered +/$`, `agent-7 .* /confg$`, `agent-8 .* /\\x1b\[2J\\n<b>\\t$`, `agent-9 .* /k{199}\.\.\.$`,
			`agent-50 .* 0 +TXN +/first +-$`, `agent-51 .* v3 .* confg3$`, `agent-52 .* v3 .* Range +hammered3 +-$`,
		} {
			if !regexp.MustCompile("(?m)" + row).MatchString(table) {
				return fmt.Errorf("no row matches %s:\n%s", row, table)
			}
		}
		return nil
	})
}
