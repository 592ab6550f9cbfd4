//go:build long

package hostile

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// Each reader begins another state of one directory, and stops. A reader of keys that nobody
// changes keeps nothing in memory, and gets its whole answer.
func TestSlowReadersKeepBoundedMemory(t *testing.T) {
	g := newRig(t, "--memory-limit=256", "--snapshot-count=1000")
	fill := func(dir string) {
		writer := g.dial()
		for i := range 200 {
			writer.put(fmt.Sprint(dir, "/", i), 50_000)
		}
	}
	begin := func(target string) *http.Response {
		c := g.dial()
		c.send("GET " + target + host + "\r\n")
		resp, err := http.ReadResponse(c.r, nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(target, resp, err)
		}
		return resp
	}
	fill("still")
	fill("busy")
	still := begin("/v2/keys/still")
	stale := []*http.Response{begin("/v2/snapshot"), begin("/v2/keys/busy"), begin("/v2/past/keys/busy")}
	for i := range 25 {
		fill("busy")
		begin([]string{"/v2/keys/busy", "/v2/past/keys/busy"}[i%2])
		begin("/v2/keys/still")
		begin("/v2/past/keys/still")
		if _, err := io.CopyN(io.Discard, still.Body, 390_000); err != nil { // which keeps the pace
			t.Fatal("the reader of unchanged keys:", err)
		}
	}
	if peak := g.memory("VmHWM"); peak > 330 {
		t.Errorf("the process has taken %d MiB", peak)
	}
	for i, resp := range stale {
		if _, err := io.Copy(io.Discard, resp.Body); err == nil {
			t.Errorf("stale answer %d is complete", i)
		}
	}
}

// ticks is the CPU time of the process, in hundredths of a second.
func (g *rig) ticks() int {
	stat := must.Read(g.t, fmt.Sprintf("/proc/%d/stat", g.PID()))
	n, _ := strconv.Atoi(strings.Fields(string(stat))[13]) // the kernel writes a number
	return n
}

func TestLongRequestsTakeLittleCPU(t *testing.T) {
	g := newRig(t)
	for range 2 {
		g.ask("PUT /v2/keys/a/a/k" + host + "\r\n")
	}
	deep, only := strings.Repeat("/a", 20_000), new(strings.Builder)
	for i := range 9900 {
		fmt.Fprintf(only, "&only=/%040d", i)
	}
	for _, target := range []string{
		"/v2/keys" + deep, "/v2/past/keys" + deep, "/v2/past/keys" + deep + "?index=4&recursive=true",
		"/v2/past?dir=" + deep, "/v2/history?key=" + deep, "/v2/shares" + deep, "/v2/auth/users" + deep,
		"/v2/members" + deep, "/ui" + deep, "/v2/keys?recursive=true&find=" + deep,
		"/v2/keys?wait=true&recursive=true" + only.String(),
	} {
		before := g.ticks()
		for range 5 {
			g.ask("GET " + target + host + "\r\n")
		}
		if took := g.ticks() - before; took > 60 {
			t.Errorf("five times %.40s: %d0 ms of CPU", target, took)
		}
	}
}
