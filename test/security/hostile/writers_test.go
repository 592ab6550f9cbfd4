package hostile

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// asRoot is a PUT with a password of root.
func asRoot(password, target, body string) string {
	login := "Authorization: " + server.BasicAuth("root:"+password) + "\r\n"
	return "PUT " + target + host + login + fmt.Sprintf("Content-Length: %d\r\n\r\n", len(body)) + body
}

// hears reads a whole answer, whose body has to contain a text.
func (c *client) hears(want string) {
	c.t.Helper()
	if status, body := c.answer(); !strings.Contains(body, want) {
		c.t.Fatalf("%d %s, want %s", status, body, want)
	}
}

// TestPasswordsAmongManyWriters: where many write at a time, each write is carried out once and
// answered in order, and a password that was replaced is refused at once.
func TestPasswordsAmongManyWriters(t *testing.T) {
	need.Long(t)
	g := newRig(t)
	admin := func(target, body string) {
		t.Helper()
		if status := g.ask(asRoot("first", target, body)); status > http.StatusCreated {
			t.Fatalf("%s: %d", target, status)
		}
	}
	admin("/v2/auth/users/root", `{"user":"root","password":"first"}`)
	admin("/v2/auth/enable", "")
	writers := make([]*client, 32)
	for i := range writers {
		writers[i] = g.dial()
	}
	create := func(password, key string) string {
		return asRoot(password, "/v2/keys"+key+"?prevExist=false", "value=1")
	}
	allWrite := func(password string) {
		for round := range 20 {
			key := func(i int) string { return fmt.Sprintf("/%s/%d/%d", password, round, i) }
			for i, c := range writers {
				c.send(strings.Repeat(create(password, key(i)), 1+i%2))
			}
			for i, c := range writers {
				c.hears(`{"action":"create","node":{"key":"` + key(i) + `"`)
				if i%2 == 1 {
					c.hears(`"Key already exists","cause":"` + key(i) + `"`)
				}
			}
		}
	}

	allWrite("first")
	admin("/v2/auth/users/root", `{"user":"root","password":"second"}`)
	writers[0].send(create("first", "/late"))
	writers[0].hears(`"errorCode":110`)
	allWrite("second")
	if a := server.Do(t, g.Endpoint, "GET", "/v2/keys/late"); a.Status != http.StatusNotFound {
		t.Errorf("the write that was refused: %+v", a)
	}
}
