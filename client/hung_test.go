package client_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/server"
)

func TestAWatchLeavesAHungMember(t *testing.T) {
	for _, afterHeader := range []bool{false, true} {
		hung := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if afterHeader && r.URL.Query().Has("wait") {
				w.(http.Flusher).Flush()
			}
			<-r.Context().Done()
		}))
		defer hung.Close()
		well, _ := fakeEndpoint(t, answers)
		c, err := client.New(client.Config{Endpoints: []string{hung.URL, well}, Timeout: 50 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		w, ctx := c.Watch("/k", client.WatchOptions{}), server.Context(t)
		server.Eventually(t, "the other member's event", func() error { // connecting may time out too
			_, err := w.Next(ctx)
			return err
		})
	}
}
