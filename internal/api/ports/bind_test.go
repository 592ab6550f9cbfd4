package ports

import (
	"net"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/config"
	"pando/test/harness/need"
	testserver "pando/test/harness/server"
)

// freePort is one that nobody listens on.
func freePort(t *testing.T) string {
	t.Helper()
	_, port, err := net.SplitHostPort(testserver.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// TestSameAddressTwice: URLs that are one address are served together, whatever their order.
func TestSameAddressTwice(t *testing.T) {
	need.Test(t, need.Linux())
	for hosts, want := range map[string]int{
		"localhost 127.0.0.1": 1, "127.0.0.1 localhost": 1, "127.0.0.1 LOCALHOST 127.0.0.1": 1,
		"127.0.0.1 0.0.0.0": 1, "0.0.0.0 [::]": 1, "127.0.0.1 [::] localhost": 1, "127.0.0.1 127.0.0.2": 2,
	} {
		port := freePort(t)
		var addrs []config.Listen
		for host := range strings.FieldsSeq(hosts) {
			addrs = append(addrs, local(false, host+":"+port))
		}
		ls, err := listen(addrs, zap.NewNop())
		if err != nil || len(ls) != want {
			t.Errorf("%s: %d listeners, want %d, %v", hosts, len(ls), want, err)
		}
		if c, err := net.Dial("tcp", "127.0.0.1:"+port); err != nil {
			t.Errorf("%s: %v", hosts, err)
		} else {
			c.Close()
		}
		ls.close()
	}
}

// TestListenErrors: a message says what to do.
func TestListenErrors(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	_, taken, err := net.SplitHostPort(busy.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	port := freePort(t)
	secure := local(false, "127.0.0.1:"+port)
	secure.URL = "https://127.0.0.1:" + port
	for want, addrs := range map[string][]config.Listen{
		"ss -ltnp 'sport = :" + taken + "' shows":                       {local(false, "127.0.0.1:"+taken)},
		"this machine has 127.0.0.1":                                    {local(false, "203.0.113.7:"+port)},
		"or http://0.0.0.0:" + port + " for all":                        {local(false, "no such host:"+port)},
		"they are one port, which speaks either http or https":          {local(false, "localhost:"+port), secure},
		"cannot listen on both https://127.0.0.1:" + port + " and http": {secure, local(false, "0.0.0.0:"+port)},
	} {
		ls, err := listen(addrs, zap.NewNop())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		ls.close()
	}
}
