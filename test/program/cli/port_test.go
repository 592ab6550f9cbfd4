package cli

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/server"
)

func TestPortZeroIsAdvertisedAsBound(t *testing.T) {
	const anyPort = "http://127.0.0.1:0"
	s := server.Start(t, server.Options{Own: []string{"--listen-client-urls", anyPort, "--listen-peer-urls", anyPort}})
	s.AwaitLog(t, "ready: clients connect to "+s.Endpoint)
	members := server.Do(t, s.Endpoint, http.MethodGet, "/v2/members")
	if !strings.Contains(string(members.Body), `"clientURLs":["`+s.Endpoint+`"]`) {
		t.Errorf("the server at %s advertises %s", s.Endpoint, members.Body)
	}
}
