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

func TestClusterIDWaitsOnceForAHungEndpoint(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer s.Close()
	requests := 0
	c, err := client.New(client.Config{
		Endpoints: []string{s.URL}, Timeout: 50 * time.Millisecond, Trace: func(_, _, _ string) { requests++ },
	})
	must.Succeed(t, err)
	if _, err := c.ClusterID(t.Context()); err == nil || requests != 1 {
		t.Errorf("%d requests have ended with %v, want one that fails", requests, err)
	}
}
