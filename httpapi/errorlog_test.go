package httpapi_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"pando/httpapi"
	"pando/test/harness/server"
)

// Every port gets its server from NewHTTPServer. The status 99 is what made a proxy panic when a
// member's URL responded with it.
func TestPanicOfAHandlerIsLoggedAsAnError(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		core, logs := observer.New(zap.DebugLevel)
		s := httptest.NewUnstartedServer(nil)
		s.Config = httpapi.NewHTTPServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/twice" {
				w.WriteHeader(http.StatusOK)
				w.WriteHeader(http.StatusOK) // HTTP/1 logs this, but it is no panic
				return
			}
			w.WriteHeader(99)
		}), zap.New(core), httpapi.DefaultLimits())
		s.EnableHTTP2 = http2
		s.StartTLS()
		t.Cleanup(s.Close)

		if _, err := server.FetchOK(s.Client(), "POST", s.URL+"/twice", ""); err != nil {
			t.Fatal(err)
		}
		if _, _, err := server.Fetch(s.Client(), "POST", s.URL, ""); err == nil {
			t.Fatal("the handler has not panicked")
		}
		server.Until(t, "the line about the panic", func() bool { return strings.Contains(fmt.Sprint(logs.All()), "code 99") })
		lines := logs.Filter(func(e observer.LoggedEntry) bool { return e.Level > zap.DebugLevel }).All()
		if len(lines) != 1 || lines[0].Level != zap.ErrorLevel {
			t.Fatalf("HTTP/2 %t: %v", http2, lines)
		}
		if stack := fmt.Sprint(lines[0].ContextMap()["stack"]); !strings.Contains(stack, "errorlog_test.go") {
			t.Errorf("HTTP/2 %t: the stack is %s", http2, stack)
		}
	}
}
