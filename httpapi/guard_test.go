package httpapi_test

import (
	"net/http"
	"testing"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

// TestChunkedRequestsAreTheLastOnTheirConnection: and no others.
func TestChunkedRequestsAreTheLastOnTheirConnection(t *testing.T) {
	addr := apitest.NewRig(t, httpapi.Options{}).Listen(t)
	for head, closes := range map[string]bool{
		"PUT /v2/keys/k HTTP/1.1\r\nTransfer-Encoding: chunked":                     true,
		"POST /nothing HTTP/1.1\r\nTransfer-Encoding: chunked":                      true,
		"PUT /v2/keys/k HTTP/1.1\r\nContent-Length: 5":                              false,
		"PUT /v2/keys/k HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 5":    true,
		"GET /v2/keys/k HTTP/1.0\r\nConnection: keep-alive":                         false,
		"GET /v2/keys/k HTTP/1.1":                                                   false,
		"DELETE /v2/keys/k HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 5": true,
	} {
		c := apitest.Dial(t, addr)
		c.Send(head + "\r\nHost: h\r\n\r\n0\r\n\r\n")
		if resp := c.Answer(http.MethodGet); resp.Close != closes {
			t.Errorf("%q: closes: %v", head, resp.Close)
		}
	}
}
