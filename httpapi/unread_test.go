package httpapi_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/need"
)

const largeBody = 500_000

// largeWrite is a request with a long response. Its body has a place for largeBody bytes.
type largeWrite struct {
	request, body string
	status        int
}

var largeWrites = map[string]largeWrite{
	"keys":         {"PUT /v2/keys/k", "value=%s", 200},
	"raw":          {"PUT /v2/raw/k", "%s", 200},
	"padded":       {"PUT /v2/keys/k", "value=" + strings.Repeat("v", wire.ChunkSize) + "&other=%s", 200},
	"failed":       {"PUT /v2/keys/k", "prevValue=%s", 412},
	"txn":          {"POST /v2/txn", `{"ops":[{"method":"PUT","key":"k","value":"%s"}]}`, 200},
	"txn of reads": {"POST /v2/txn", `{"ops":[{"method":"GET","key":"%s"}]}`, 200},
	"failed txn":   {"POST /v2/txn", `{"ops":[{"method":"PUT","key":"k","prevValue":"%s"}]}`, 412},
}

// leaveUnread sends each large write on so many connections, and reads only the heads of the
// responses. The member has room for two bodies, and for 16 in unread responses.
func leaveUnread(t *testing.T, connections int, check func(t *testing.T, unread []*http.Response, grown int64)) {
	for name, write := range largeWrites {
		body := fmt.Sprintf(write.body, strings.Repeat("x", largeBody))
		request := fmt.Sprintf("%s HTTP/1.1\r\nHost: h\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
			write.request, parse.FormType, len(body), body)
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { apitest.Pass(time.Second) }) // for the handlers to notice the closed connections
				s := apitest.NewMember(t, store.Options{HistorySize: 1})
				g := &apitest.Rig{Member: s, Handler: apitest.NewHandler(s, httpapi.Options{Budget: budget.New(budget.Options{Process: 64 * largeBody})})}
				httpapi.KeysOf(g.Handler).Bodies.Limit = 2 * largeBody
				g.Request("PUT", "/v2/keys/k", "value=old")
				dial, before := g.ListenInMemory(t), apitest.Heap()
				var unread []*http.Response
				for i := range connections {
					c := dial()
					c.Send(request)
					unread = append(unread, c.Answer("PUT"))
					if unread[i].StatusCode != write.status {
						t.Fatalf("beside %d unread responses: %s", i, unread[i].Status)
					}
				}
				apitest.Pass(time.Second)
				check(t, unread, apitest.Heap()-before)
			})
		})
	}
}

func TestUnreadResponsesLockOutNoWrite(t *testing.T) {
	leaveUnread(t, 5, func(t *testing.T, unread []*http.Response, _ int64) {
		for i, response := range unread {
			if _, err := io.Copy(io.Discard, response.Body); err != nil {
				t.Errorf("client %d cannot read its response late: %v", i, err)
			}
		}
	})
}

func TestUnreadResponsesKeepBoundedMemory(t *testing.T) {
	need.Long(t)
	const connections = 100
	leaveUnread(t, connections, func(t *testing.T, _ []*http.Response, grown int64) {
		if grown > connections*largeBody/2 {
			t.Errorf("the responses keep as much memory as %d bodies", grown/largeBody)
		}
	})
}
