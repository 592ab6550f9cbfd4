//go:build long

package surroundings

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// readmeRequests are the requests in README.md, each with the status and a part of the response. A
// request with a form is a PUT. The response of a long poll is read after the next request.
var readmeRequests = []struct {
	target, form string
	status       int
	want         string
}{
	{"color", "value=red", 201, `"value":"red"`},
	{"leader", "value=node1&ttl=3600&prevExist=false", 201, `"expiration":`},
	{"color?prevValue=blue", "value=green", 412, `"cause":"[blue != red]"`},
	{"color?prevValue=red", "value=green", 200, `"action":"compareAndSwap"`},
	{"job?wait=true", "", 200, `"value":"go"`},
	{"job", "value=go", 201, `"value":"go"`},
	{"color?wait=true&waitIndex=FIRST", "", 200, `"value":"red"`},
}

// maxExchange is more than the bytes of any of those requests with its response.
const maxExchange = 1200

var modifiedIndex = regexp.MustCompile(`"modifiedIndex":(\d+)`)

func TestLibraries(t *testing.T) {
	libraries, err := txtar.ParseFile("testdata/libraries.txtar")
	must.Succeed(t, err)
	serveNames(t)
	inEach(t, []string{"Compose"}, func(p *place) {
		if p.lacks&(v2API|writeAccess) != 0 {
			return
		}
		for i, library := range libraries.Files {
			p.Run(library.Name, func(t *testing.T) {
				m := startMeter(t, p.v2)
				l := libraryClient{t, p, m, string(library.Data), fmt.Sprint("/v2/keys/", i, "/")}
				l.followREADME()
				spent, n := m.stop(), int64(len(readmeRequests))
				if spent.requests != n || spent.bytes > n*maxExchange {
					t.Errorf("%v, want %d requests and at most %d bytes", spent, n, n*maxExchange)
				}
			})
		}
	})
}

// libraryClient sends requests as a library does.
type libraryClient struct {
	t       *testing.T
	place   *place
	meter   *meter
	headers string
	dir     string // the path of its own keys
}

func (l libraryClient) followREADME() {
	var first string   // the index of the first write
	var waiting func() // reads the response of a long poll
	for _, r := range readmeRequests {
		receive := l.send(strings.Replace(r.target, "FIRST", first, 1), r.form)
		check := func() {
			status, body := receive()
			if status != r.status || !strings.Contains(body, r.want) {
				l.t.Fatalf("%s %s: %d %s\nwant %d and %s", r.target, r.form, status, body, r.status, r.want)
			}
			if first == "" {
				first = modifiedIndex.FindStringSubmatch(body)[1]
			}
		}
		if strings.HasSuffix(r.target, "wait=true") {
			waiting = check
			continue
		}
		check()
		if waiting != nil {
			waiting()
			waiting = nil
		}
	}
}

// send returns once the request is sent, or for a long poll once a member has the watch.
func (l libraryClient) send(target, form string) (receive func() (status int, body string)) {
	isLongPoll := strings.HasSuffix(target, "wait=true")
	if isLongPoll {
		l.place.awaitWatchers(l.t, 0)
	}
	conn := server.Dial(l.t, "http://"+l.meter.address())
	must.Return(l.t)(io.WriteString(conn, l.request(target, form)))
	if isLongPoll {
		l.place.awaitWatchers(l.t, 1)
	}
	return func() (int, string) {
		defer conn.Close()
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		must.Succeed(l.t, err)
		body, err := io.ReadAll(response.Body)
		must.Succeed(l.t, err)
		return response.StatusCode, string(body)
	}
}

func (l libraryClient) request(target, form string) string {
	method := http.MethodPut
	if form == "" {
		method = http.MethodGet
	}
	text := method + " " + l.dir + target + " HTTP/1.1\r\n"
	for line := range strings.Lines(l.headers) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch canonical := textproto.CanonicalMIMEHeaderKey(name); {
		case strings.HasPrefix(canonical, "Content-") && form == "":
			continue
		case canonical == "Content-Length":
			value = fmt.Sprint(len(form))
		case canonical == "Host":
			value = renamed(l.meter.address(), l.place.host)
		}
		text += name + ": " + value + "\r\n"
	}
	return text + "\r\n" + form
}

// awaitWatchers waits until the members together have so many v2 watches.
func (p *place) awaitWatchers(t *testing.T, want int) {
	server.Until(t, fmt.Sprint(want, " watches"), func() bool {
		sum := 0
		for _, url := range p.members {
			sum += server.Watchers(t, url)
		}
		return sum == want
	})
}
