package streams

import (
	"bufio"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestAWatchOfSelfEndsWithItsClient(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--self"}})
	server.Put(t, s.Endpoint, "/_self/127.0.0.0/8/me", "/host")
	resp, err := managed.HTTP(t, nil).Get(s.Endpoint + "/v2/self/me?wait=true&recursive=true&stream=true")
	must.Succeed(t, err)
	server.Put(t, s.Endpoint, "/host/role", "web")
	if line, err := bufio.NewReader(resp.Body).ReadString('\n'); !strings.Contains(line, `"/me/role"`) {
		t.Errorf("%q, %v", line, err)
	}
	resp.Body.Close()
	server.AwaitWatchers(t, s.Endpoint, 0)
}
