package client_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const found = `{"action":"set","node":{"key":"/k","value":"v","modifiedIndex":7,"createdIndex":7}}`

// behaviour is how an endpoint treats requests.
type behaviour func(w http.ResponseWriter)

func answers(w http.ResponseWriter) { io.WriteString(w, found) }

func status(code int) behaviour {
	return func(w http.ResponseWriter) {
		w.WriteHeader(code)
		io.WriteString(w, `{"errorCode":300,"message":"Raft Internal Error","cause":"x","index":0}`)
	}
}

// cuts reads the request and closes the connection.
func cuts(http.ResponseWriter) { panic(http.ErrAbortHandler) }

func fakeEndpoint(t *testing.T, b behaviour) (url string, asked *atomic.Int32) {
	asked = new(atomic.Int32)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		io.Copy(io.Discard, r.Body)
		b(w)
	}))
	t.Cleanup(s.Close)
	return s.URL, asked
}

// refused is a URL that nobody listens on.
func refused(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return "http://" + l.Addr().String()
}

// TestAnotherEndpoint: a read goes on until somebody answers, a write until somebody may have got it.
func TestAnotherEndpoint(t *testing.T) {
	for _, c := range []struct {
		name        string
		first       behaviour // nil: nobody listens there
		read, write bool      // whether the second endpoint is asked
	}{
		{"nobody listens", nil, true, true},
		{"not carried out", status(http.StatusServiceUnavailable), true, true},
		{"outcome unknown to the server", status(http.StatusInternalServerError), true, false},
		{"cut off", cuts, true, false},
		{"refused", status(http.StatusNotFound), false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, write := range []bool{false, true} {
				first := refused(t)
				if c.first != nil {
					first, _ = fakeEndpoint(t, c.first)
				}
				second, asked := fakeEndpoint(t, answers)
				cl, err := client.New(client.Config{Endpoints: []string{first, second}})
				if err != nil {
					t.Fatal(err)
				}
				want := c.read
				if write {
					want = c.write
					_, err = cl.Set(t.Context(), "/k", "v", client.SetOptions{})
				} else {
					_, err = cl.Get(t.Context(), "/k", client.GetOptions{})
				}
				if got := asked.Load() == 1; got != want || (err == nil) != want {
					t.Errorf("write %t: second endpoint asked: %t, want %t; error: %v", write, got, want, err)
				}
				if c.name == "cut off" && write && !errors.Is(err, client.ErrUnknownOutcome) {
					t.Errorf("error is %v, want ErrUnknownOutcome", err)
				}
				if want && cl.Endpoints()[0] != second {
					t.Errorf("the next request goes to %s first, not to the endpoint that answered", cl.Endpoints()[0])
				}
			}
		})
	}
}

// TestSilentEndpoint: one that accepts and never answers costs Timeout, not for ever.
func TestSilentEndpoint(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	second, _ := fakeEndpoint(t, answers)
	timing.Outrun(t, 100*time.Millisecond, func(timer *timing.Timer) error {
		cl, err := client.New(client.Config{Endpoints: []string{l.Addr().String(), second}, Timeout: timer.Length})
		if err != nil {
			return err
		}
		r, err := cl.Get(t.Context(), "/k", client.GetOptions{})
		if err == nil && r.Node.Value != "v" {
			t.Errorf("%+v", r)
		}
		return err
	})
}

// The endpoint never answers, so the timeout comes however slow the machine is. Whether the write
// has been sent by then decides only which error it is.
func TestATimeoutNamesTheEndpointOnce(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	address := l.Addr().String()
	cl, err := client.New(client.Config{Endpoints: []string{"http://ann:secret@" + address}, Timeout: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	_, err = cl.Set(t.Context(), "/k", "v", client.SetOptions{})
	if err == nil || strings.Count(err.Error(), address) != 1 || strings.Contains(err.Error(), "secret") {
		t.Errorf("the error is %v", err)
	}
}

func TestEndpointSpellings(t *testing.T) {
	for _, c := range []struct{ given, want string }{
		{"127.0.0.1:2379", "http://127.0.0.1:2379"},
		{" http://h:1/ ", "http://h:1"},
		{"https://h:1", "https://h:1"},
		{"ftp://h:1", ""},
		{"http://", ""},
		{"", ""},
	} {
		cl, err := client.New(client.Config{Endpoints: []string{c.given}})
		if c.want == "" {
			if err == nil {
				t.Errorf("%q was accepted as %v", c.given, cl.Endpoints())
			}
			continue
		}
		if err != nil || cl.Endpoints()[0] != c.want {
			t.Errorf("%q: %v, want %s", c.given, err, c.want)
		}
	}
}

// TestErrors: what the server says arrives in the form of etcd's client.
func TestErrors(t *testing.T) {
	url, _ := fakeEndpoint(t, func(w http.ResponseWriter) {
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"errorCode":100,"message":"Key not found","cause":"/k","index":9}`)
	})
	cl, err := client.New(client.Config{Endpoints: []string{url}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = cl.Get(t.Context(), "/k", client.GetOptions{})
	if !client.IsCode(err, client.CodeKeyNotFound) || err.Error() != "100: Key not found (/k) [9]" {
		t.Errorf("got %v", err)
	}
}

func TestNextWriteAvoidsAnEndpointThatLeftOneInDoubt(t *testing.T) {
	for _, fails := range []behaviour{cuts, status(http.StatusInternalServerError)} {
		bad, _ := fakeEndpoint(t, fails)
		good, _ := fakeEndpoint(t, answers)
		c, err := client.New(client.Config{Endpoints: []string{bad, good}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		_, first := c.Set(t.Context(), "/k", "v", client.SetOptions{})
		_, second := c.Set(t.Context(), "/k", "v", client.SetOptions{})
		if first == nil || second != nil {
			t.Errorf("the writes end with %v and %v", first, second)
		}
	}
}

// TestSetOfALargeFile: with the usual escapes, the request would exceed the server's limit.
func TestSetOfALargeFile(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	var everyByte []byte
	for b := range 256 {
		everyByte = append(everyByte, byte(b))
	}
	file := strings.Repeat(string(everyByte), 20_000) + "\r\n"
	must.Return(t)(c.Set(t.Context(), "/file", file, client.SetOptions{TTL: time.Hour}))
	r, err := c.Get(t.Context(), "/file", client.GetOptions{})
	if err != nil || r.Node.Value != file || r.Node.TTL == 0 {
		t.Errorf("the file did not come back: %v", err)
	}
}
