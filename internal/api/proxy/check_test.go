package proxy

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"pando/internal/network/endpoint/identity"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// These stand for a status of the proxy's question.
const (
	noAnswer = -iota
	brokenConnection
	emptyObject // 200 from a server that is no member
)

// asked is a member that answers the proxy's question with a status, and any other request with its URL.
type asked struct {
	url               string
	status, questions atomic.Int32
}

func newAsked(t *testing.T, status int32) *asked {
	m := new(asked)
	m.status.Store(status)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v2/members/leader" {
			_, _ = io.WriteString(w, "http://"+r.Context().Value(http.LocalAddrContextKey).(net.Addr).String())
			return
		}
		m.questions.Add(1)
		switch status := m.status.Load(); status {
		case noAnswer:
			<-r.Context().Done()
		case brokenConnection:
			panic(http.ErrAbortHandler)
		case emptyObject:
			_, _ = io.WriteString(w, "{}")
		default:
			w.Header().Set(identity.ClusterHeader, "1")
			w.WriteHeader(int(status))
		}
	}))
	t.Cleanup(s.Close)
	m.url = s.URL
	return m
}

func checking(c *Config) { c.CheckCluster = true }

func servedBy(t *testing.T, port, want string) {
	t.Helper()
	if status, text := send(t, "GET", port+"/v2/keys/a", ""); text != want {
		t.Errorf("the response is %d %s, and not from %s", status, text, want)
	}
}

// age makes the findings about all members older.
func age(p *Proxy, by time.Duration) {
	for _, e := range p.endpoints.available() {
		e.asking.Lock()
		last := &e.found
		last.at = last.at.Add(-by)
		if !last.failing.IsZero() {
			last.failing = last.failing.Add(-by)
		}
		e.asking.Unlock()
	}
}

// A member may have v2 off, demand a login at its gateway, or serve only gRPC.
func TestOnlyALastingFailureOfTheQuestionMovesTheProxy(t *testing.T) {
	for status, moves := range map[int32]bool{200: false, 404: false, 401: false, brokenConnection: false, 502: true, 503: true, emptyObject: true} {
		timing.Outrun(t, leaderlessFor-identity.Lifetime, func(*timing.Timer) error {
			first, leaderless, well := newAsked(t, status), newAsked(t, 503), newAsked(t, 200)
			p, port := start(t, checking, first.url, leaderless.url, well.url)
			servedBy(t, port, first.url)
			age(p, identity.Lifetime)
			p.seekLeader(&p.endpoints)
			if p.endpoints.available()[0].text != first.url {
				return errors.New("the proxy has moved at once")
			}
			age(p, leaderlessFor)
			p.seekLeader(&p.endpoints)
			servedBy(t, port, map[bool]string{true: well.url, false: first.url}[moves])
			return nil
		})
	}
}

func TestTwoElectionsAreNotOneLongOne(t *testing.T) {
	first := newAsked(t, 0)
	p, port := start(t, checking, first.url, newAsked(t, 200).url)
	for _, status := range []int32{503, 200, 503} {
		first.status.Store(status)
		age(p, leaderlessFor)
		if p.check(p.endpoints.available()[0]).leaderless() {
			t.Errorf("the member counts as leaderless at status %d", status)
		}
	}
	servedBy(t, port, first.url)
}

func TestReadsWithoutAQuorumWaitForNoOtherMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	first, second := newAsked(t, 503), newAsked(t, 503)
	p, port := start(t, checking, first.url, second.url)
	servedBy(t, port, first.url)
	age(p, leaderlessFor)
	silent := &p.endpoints.available()[1].asking
	silent.Lock() // as during a question that gets no answer
	for range 3 {
		servedBy(t, port, first.url)
	}
	silent.Unlock()
	await(t, "the search", func() bool { return second.questions.Load() > 0 })
	servedBy(t, port, first.url)

	second.status.Store(200)
	server.Until(t, "the move", func() bool {
		_, text := send(t, "GET", port+"/v2/keys/a", "")
		return text == second.url
	})
}

func TestIdleProxyLeavesAMemberWithoutALeader(t *testing.T) {
	need.Long(t)
	t.Parallel()
	first, second := newAsked(t, 503), newAsked(t, 200)
	p, _ := start(t, func(c *Config) { c.CheckCluster, c.RefreshInterval = true, 2*pause }, first.url, second.url)
	server.Until(t, "the move", func() bool { return p.endpoints.available()[0].text == second.url })
}

func TestSilentMembersAreTriedLast(t *testing.T) {
	need.Long(t)
	t.Parallel()
	first, second := newAsked(t, noAnswer), newAsked(t, noAnswer)
	_, port := start(t, checking, first.url, second.url)
	servedBy(t, port, first.url)
	_, port = start(t, checking, first.url, nobody(t))
	servedBy(t, port, first.url)
}

func TestQuestionsAreFew(t *testing.T) {
	m, began := newAsked(t, 200), time.Now()
	_, port := start(t, checking, m.url)
	for range 20 {
		servedBy(t, port, m.url)
	}
	if n := m.questions.Load(); n == 0 || time.Since(began) < time.Duration(n-1)*identity.Lifetime {
		t.Errorf("%d questions in %v", n, time.Since(began))
	}
}

// A member that refuses connections gets its place back, so the proxies stay spread evenly after a rolling restart.
func TestOnlyAMachineThatIsGoneLosesItsPlace(t *testing.T) {
	for failure, keepsPlace := range map[error]bool{os.ErrDeadlineExceeded: false, syscall.ECONNREFUSED: true} {
		first, second := newAsked(t, 200), newAsked(t, 200)
		_, port := start(t, func(c *Config) {
			c.CheckCluster, c.FailureWait = true, time.Nanosecond
			c.Transport = func(connect Connect) *http.Transport {
				return &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
					if "http://"+address == first.url {
						return nil, &net.OpError{Op: "dial", Net: network, Err: failure}
					}
					return connect(ctx, network, address)
				}}
			}
		}, first.url, second.url)
		servedBy(t, port, second.url)
		if _, order := send(t, "GET", port+"/v2/config/local/proxy", ""); strings.Contains(order, `["`+first.url+`"`) != keepsPlace {
			t.Errorf("after %v at %s, the order is %s", failure, first.url, order)
		}
	}
}

func TestLeavingIsLoggedOnce(t *testing.T) {
	lines, log := observer.New(zap.WarnLevel)
	urls := []string{newBackend(t, refuses).url, newBackend(t, refuses).url}
	_, port := start(t, func(c *Config) { c.Logger = zap.New(lines) }, urls...)
	for range 3 {
		send(t, "GET", port+"/v2/keys/a", "")
	}
	var left []string
	for _, line := range log.FilterField(zap.String("reason", "it responded with 503 Refused")).All() {
		left = append(left, line.ContextMap()["url"].(string))
	}
	if !slices.Equal(left, urls) {
		t.Errorf("the log has %v", log.All())
	}
}
