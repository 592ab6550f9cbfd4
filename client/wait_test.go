package client_test

import (
	"io"
	"net/http"
	"testing"

	"pando/client"
	"pando/test/harness/must"
)

// A poll that times out is repeated at the same member: its 404 does not mean that it lacks the route.
func TestWaitOutlastsItsPolls(t *testing.T) {
	for known, timeout := range map[uint64]int{0: http.StatusNotFound, 5: http.StatusNotModified} {
		polls := make(chan int, 2)
		polls <- timeout
		polls <- timeout
		first, asked := fakeEndpoint(t, func(w http.ResponseWriter) {
			w.Header().Set("X-Etcd-Index", "9")
			select {
			case code := <-polls:
				w.WriteHeader(code)
				io.WriteString(w, `{"errorCode":100,"message":"Key not found"}`)
			default:
				w.Header().Set("ETag", `"7"`)
				io.WriteString(w, "v")
			}
		})
		second, _ := fakeEndpoint(t, status(http.StatusTeapot))
		c, err := client.New(client.Config{Endpoints: []string{first, second}})
		must.Succeed(t, err)
		r, err := c.Wait(t.Context(), "/k", client.WaitOptions{Known: known})
		if err != nil || r.Node.Value != "v" || r.Node.ModifiedIndex != 7 || r.Index != 9 || asked.Load() != 3 {
			t.Errorf("after %d: %+v, %v, in %d polls", timeout, r, err, asked.Load())
		}
	}
}
