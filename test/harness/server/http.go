package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/must"
)

// HTTPClient returns a client of HTTP/1.1 with connections of its own. The configuration may be nil.
func HTTPClient(config *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config.Clone()}}
}

// HTTP2Client is HTTPClient for HTTP/2 over TLS.
func HTTP2Client(config *tls.Config) *http.Client {
	transport := &http.Transport{TLSClientConfig: config.Clone(), Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP2(true)
	return &http.Client{Transport: transport}
}

// Dial connects to the port of a URL, without TLS. The connection lasts for Patience at most.
func Dial(t testing.TB, url string) *net.TCPConn {
	t.Helper()
	_, address, _ := strings.Cut(url, "://")
	c, err := net.Dial("tcp", address)
	must.Succeed(t, err)
	t.Cleanup(func() { c.Close() })
	must.Succeed(t, c.SetDeadline(time.Now().Add(Patience)))
	return c.(*net.TCPConn)
}

// Open sends a GET, and returns when the headers have come. The body can be read for Patience.
func Open(t testing.TB, c *http.Client, url string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(Context(t), http.MethodGet, url, nil)
	must.Succeed(t, err)
	answer, err := c.Do(r)
	must.Succeed(t, err)
	t.Cleanup(func() { answer.Body.Close() })
	return answer
}

// Fetch sends a request and reads the whole answer, within Patience. The header is names and
// values in turn; an empty value is not sent. Any goroutine may call it.
func Fetch(c *http.Client, method, url, body string, header ...string) (int, string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	for pair := range slices.Chunk(header, 2) {
		if pair[1] != "" {
			r.Header.Set(pair[0], pair[1])
		}
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	answer, err := c.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text), err
}

// FetchOK is Fetch for a request that has to succeed: a status from 300 on is an error.
func FetchOK(c *http.Client, method, url, body string, header ...string) (string, error) {
	status, text, err := Fetch(c, method, url, body, header...)
	if err == nil && status >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %d %s: %s", method, url, status, http.StatusText(status), text)
	}
	return text, err
}

// Send is FetchOK with the default client. An error ends the test.
func Send(t testing.TB, method, url, body string, header ...string) string {
	t.Helper()
	text, err := FetchOK(http.DefaultClient, method, url, body, header...)
	must.Succeed(t, err)
	return text
}

// GetJSON decodes the answer to a GET, which has to succeed.
func GetJSON(t testing.TB, url string, into any) {
	t.Helper()
	must.Succeed(t, json.Unmarshal([]byte(Send(t, http.MethodGet, url, "")), into))
}

// Watchers returns the number of v2 watches at a server.
func Watchers(t testing.TB, endpoint string) int {
	t.Helper()
	var stats struct{ Watchers int }
	GetJSON(t, endpoint+"/v2/stats/store", &stats)
	return stats.Watchers
}

// AwaitWatchers waits until a server has so many v2 watches.
func AwaitWatchers(t testing.TB, endpoint string, n int) {
	t.Helper()
	Until(t, fmt.Sprint(n, " watchers"), func() bool { return Watchers(t, endpoint) == n })
}

// AwaitAnswer repeats a GET until its answer has a status and contains a text.
func AwaitAnswer(t testing.TB, url string, status int, text string) {
	t.Helper()
	Eventually(t, "GET "+url, func() error {
		got, body, err := Fetch(http.DefaultClient, http.MethodGet, url, "")
		if err == nil && (got != status || !strings.Contains(body, text)) {
			err = fmt.Errorf("got %d %.300q, want %d with %q", got, body, status, text)
		}
		return err
	})
}

// FormType is the Content-Type of a write to the keys API.
const FormType = "application/x-www-form-urlencoded"

// BasicAuth returns the Authorization header for "user:password", and "" for anything else.
func BasicAuth(login string) string {
	if !strings.Contains(login, ":") {
		return ""
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
}

// Get returns the body of the answer to a GET, whatever its status.
func Get(t testing.TB, url string) string {
	t.Helper()
	_, text, err := Fetch(http.DefaultClient, http.MethodGet, url, "")
	must.Succeed(t, err)
	return text
}

// Post sends JSON, and returns the status and the body of the answer.
func Post(t testing.TB, url, body string) (int, string) {
	t.Helper()
	status, text, err := Fetch(http.DefaultClient, http.MethodPost, url, body,
		"Content-Type", "application/json")
	must.Succeed(t, err)
	return status, text
}

// ParseMetric finds a sample on a page of metrics. Its name includes the labels.
func ParseMetric(page, name string) (float64, error) {
	_, rest, found := strings.Cut(page, "\n"+name+" ")
	if !found {
		return 0, fmt.Errorf("there is no metric %s", name)
	}
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(value, 64)
}

// Metric returns a sample that a server has to have.
func Metric(t testing.TB, endpoint, name string) float64 {
	t.Helper()
	value, err := ParseMetric(Get(t, endpoint+"/metrics"), name)
	must.Succeed(t, err)
	return value
}

// AwaitRound waits for a whole round of periodic work, by a metric that changes after each round.
// That takes two changes, because a round may be under way.
func AwaitRound(t testing.TB, endpoint, metric string) {
	t.Helper()
	seen := map[float64]bool{}
	Until(t, "two changes of "+metric+" at "+endpoint, func() bool {
		_, page, err := Fetch(http.DefaultClient, http.MethodGet, endpoint+"/metrics", "")
		if err == nil {
			value, _ := ParseMetric(page, metric) // it may be missing before the first round
			seen[value] = true
		}
		return len(seen) > 2
	})
}
