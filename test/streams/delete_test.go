package streams

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/server"
)

func TestAConditionInTheBodyOfADeleteIsLogged(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	for i, c := range []struct{ query, headers, body, warning string }{
		{"", "", "recursive=true", ""},
		{"?prevValue=1", "", "prevValue=1", ""},
		{"", "", "prevValue=other", "prevValue in the URL"},
		{"", unusual, `{"prevIndex":999}`, "prevIndex in the URL"},
		{"", "", "prevIndex=999&prevValue=" + strings.Repeat("x", 50_000), "prevValue and prevIndex in the URL"},
	} {
		server.Put(t, s.Endpoint, "/k", "1")
		agent := fmt.Sprint("program-", i)
		resp, _ := ask(t, s.Endpoint, "DELETE /v2/keys/k"+c.query, c.headers+"User-Agent: "+agent+"\r\n", c.body)
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", agent, resp.Status)
		}
		if c.warning != "" {
			s.AwaitLog(t, c.warning, agent)
		}
	}
	if n := len(regexp.MustCompile(`DELETE was ignored.*127\.`).FindAllString(s.Log(), -1)); n != 3 {
		t.Errorf("%d warnings name the client's address, want 3", n)
	}
}
