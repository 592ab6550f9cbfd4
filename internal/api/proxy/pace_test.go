package proxy

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"pando/test/harness/must"
)

// The transport reads a body in a goroutine of its own, which may outlive the handler.
func TestBodyMayEndAfterItsHandler(t *testing.T) {
	bodies := make(chan *pacedBody, 1)
	port := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		body := newPacedBody(w, http.NoBody, time.Minute)
		defer body.detach()
		bodies <- body
	}))
	port.EnableHTTP2 = true
	port.StartTLS()
	defer port.Close()
	response, err := port.Client().Get(port.URL)
	must.Succeed(t, err)
	response.Body.Close()
	port.Close()
	must.Return(t)(io.ReadAll(<-bodies))
}
