package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/must"
)

// A new member holds the request for its list, and has to respond before the client gives up.
func TestMembersSaysHowLongItWaits(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"members":[{"name":%q}]}`, r.Header.Get("X-Pando-Patience"))
	}))
	defer s.Close()
	c, err := client.New(client.Config{Endpoints: []string{s.URL}, Timeout: time.Minute})
	must.Succeed(t, err)
	members, err := c.Members(t.Context())
	if err != nil || len(members) != 1 || members[0].Name != "58.5s" {
		t.Errorf("the server has echoed %+v, %v", members, err)
	}
}
