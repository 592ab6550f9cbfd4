//go:build long

package raw

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/must"
)

func TestOnEveryKindOfConnection(t *testing.T) {
	const friend = "http://friend.example"
	everyWay(t, func(w way) {
		values(w)
		waits(w)
		pageWaits(w.with("Origin: "+friend), friend)
		clientLeaves(w)
		stops(w)
	}, "--cors="+friend)
}

// values come back byte for byte, also to a wait.
func values(w way) {
	var every []byte
	for b := range 256 {
		every = append(every, byte(b))
	}
	tag := w.want(201, "PUT /v2/raw/v first").tag()
	for _, c := range []struct{ value, header string }{
		{"", ""},
		{"<html><script>alert(1)</script>", "Content-Type: text/html"},
		{string(every), "Content-Type: application/x-www-form-urlencoded"},
		{strings.Repeat(string(every), 20), "Transfer-Encoding: chunked"},
		{strings.Repeat(string(every), 1000), "Expect: 100-continue"},
	} {
		wait := w.knowing(tag).wait("/v")
		tag = w.with(c.header).want(200, "PUT /v2/raw/v "+c.value).tag()
		head := w.want(200, "HEAD /v2/raw/v")
		head.body = c.value
		for _, a := range []answer{wait(200), w.want(200, "GET /v2/raw/v"), w.want(200, "GET /v2/raw/v"), head} {
			got := []string{a.tag(), a.header.Get("Content-Type"), a.header.Get("X-Content-Type-Options"),
				a.header.Get("Cache-Control"), `"` + a.header.Get("X-Etcd-Index") + `"`}
			if a.body != c.value || strings.Join(got, " ") != tag+" application/octet-stream nosniff no-store "+tag {
				w.t.Errorf("%d bytes with %s: %v", len(c.value), tag, a)
			}
		}
	}
}

func waits(w way) {
	w.want(404, "GET /v2/raw/d/k?wait=true&waitTimeout=0")
	appears := w.knowing(`""`).wait("/d/k")
	tag := w.want(201, "PUT /v2/raw/d/k?ttl=3600 1").tag()
	if a := appears(200); a.body != "1" {
		w.t.Error(a)
	}
	if a := w.knowing(tag).want(304, "GET /v2/raw/d/k?wait=true&waitTimeout=50ms"); a.tag() != tag {
		w.t.Error(a)
	}
	goes := w.knowing(tag).wait("/d/k")
	w.want(200, "PUT /v2/keys/d/k?refresh=true&ttl=3600")
	w.want(200, "PUT /v2/keys/d?dir=true&prevExist=true&ttl=0") // it expires with its directory
	goes(404)
}

func pageWaits(page way, origin string) {
	wait := page.wait("/page")
	page.want(201, "PUT /v2/raw/page 1")
	for _, a := range []answer{wait(200), page.want(200, "OPTIONS /v2/raw/page")} {
		got := a.header.Values("Access-Control-Allow-Origin")
		got = append(got, a.header.Values("Access-Control-Expose-Headers")...)
		if strings.Join(got, " ") != origin+" ETag" || !strings.Contains(a.header.Get("Access-Control-Allow-Headers"), "if-match") {
			page.t.Error(a)
		}
	}
}

// clientLeaves also shows that no header comes before the result.
func clientLeaves(w way) {
	ctx, leave := context.WithCancel(w.t.Context())
	defer leave()
	r, err := http.NewRequestWithContext(ctx, "GET", w.endpoint+"/v2/raw/never?wait=true", nil)
	must.Succeed(w.t, err)
	ended := make(chan error, 1)
	go func() {
		resp, err := w.client.Do(r)
		if err == nil {
			resp.Body.Close()
		}
		ended <- err
	}()
	w.awaitWatchers(1)
	leave()
	if <-ended == nil {
		w.t.Error("the wait has sent a header")
	}
	w.awaitWatchers(0)
}

func stops(w way) {
	wait, last := w.wait("/never"), w.member
	if w.proxy != nil {
		last = w.proxy
	}
	must.Succeed(w.t, last.Stop())
	wait(503)
}
