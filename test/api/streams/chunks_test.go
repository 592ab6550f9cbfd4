package streams

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// nextChunk reads one chunk.
func nextChunk(t *testing.T, raw *bufio.Reader) string {
	t.Helper()
	var size int
	_, err := fmt.Fscanf(raw, "%x\n", &size)
	must.Succeed(t, err)
	chunk := make([]byte, size+len("\r\n"))
	_, err = io.ReadFull(raw, chunk)
	must.Succeed(t, err)
	return strings.TrimSuffix(string(chunk), "\r\n")
}

var eventFields = regexp.MustCompile(`^id: \d+\nevent: \w+\ndata: `)

func TestEachMessageIsOneChunk(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	const v2 = "GET /v2/keys/k?wait=true&stream=true"
	streams := map[string]*bufio.Reader{}
	for way, endpoint := range map[string]string{"member": s.Endpoint, "proxy": server.Start(t, server.Proxy("default="+s.Peer)).Endpoint} {
		for name, r := range map[string][3]string{
			"v2": {v2}, "v2 in net/http": {v2, unusual}, "base64": {v2 + "&encoding=base64"},
			"events": {v2, events}, "events in net/http": {v2, events + unusual}, "v3": {"POST /v3/watch", "", watchK},
			"v3beta": {"POST /v3beta/watch", "", watchK}, "v3alpha": {"POST /v3alpha/watch", "", watchK},
		} {
			resp, raw := ask(t, endpoint, r[0], r[1], r[2])
			if resp.Header.Get("X-Accel-Buffering") != "no" {
				t.Errorf("%s, %s: nginx would hold it back: %v", way, name, resp.Header)
			}
			streams[way+", "+name] = raw
		}
	}
	kv := pb.NewKVClient(dialRPC(t, s.Endpoint, nil))
	put := func(value string) {
		server.Put(t, s.Endpoint, "/k", value)
		_, err := kv.Put(server.Context(t), &pb.PutRequest{Key: []byte("k"), Value: []byte(value)})
		must.Succeed(t, err)
	}
	for _, size := range []int{1, 1, 500, 2000, 5000, 20_000, 100_000, 1, 1} {
		put(strings.Repeat("x\xff\n", size))
	}
	server.Do(t, s.Endpoint, "DELETE", "/v2/keys/k") // which some streams get twice
	put("end")
	for name, raw := range streams {
		for chunk := ""; !strings.Contains(chunk, `"end"`) && !strings.Contains(chunk, `"ZW5k"`); {
			chunk = nextChunk(t, raw)
			if !json.Valid([]byte(eventFields.ReplaceAllString(chunk, ""))) || !strings.HasSuffix(chunk, "\n") {
				t.Errorf("%s: a chunk of %d bytes is not one message: %.60q", name, len(chunk), chunk)
				break
			}
		}
	}
}

// A proxy collects each event of a JSON watch into one HTTP chunk, but only if it has the memory.
func TestClientMemoryBoundsCollectedEvents(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	value := strings.Repeat("dnZ2", 300_000)
	for flag, whole := range map[string]bool{"--max-client-memory=64": true, "--max-client-memory=1": false} {
		p := server.Start(t, server.Proxy("default="+s.Peer, flag))
		_, raw := ask(t, p.Endpoint, "POST /v3/watch", "", watchK)
		nextChunk(t, raw) // the watch exists
		server.Post(t, p.Endpoint+"/v3/kv/put", fmt.Sprintf(`{"key":"aw==","value":%q}`, value))
		if size := len(nextChunk(t, raw)); (size > len(value)) != whole {
			t.Errorf("with %s, an event of over %d bytes begins with a chunk of %d", flag, len(value), size)
		}
	}
}
