package client_test

import (
	"errors"
	"io"
	"net/http"
	"testing"

	"pando/client"
	"pando/test/harness/must"
)

func TestDotsLeadNowhereElse(t *testing.T) {
	address, _ := fakeEndpoint(t, answers)
	var sent string
	c, err := client.New(client.Config{Endpoints: []string{address}, Trace: func(_, url, _ string) { sent = url }})
	must.Succeed(t, err)
	ctx := t.Context()
	refused := func(err error) {
		t.Helper()
		if !client.IsRefusal(err) || sent != "" {
			t.Errorf("%v; sent %q", err, sent)
		}
	}
	for _, name := range []string{"..", ".", "../enable", "a/../b", "a/./", "a/..//"} {
		_, err := c.Delete(ctx, name, client.DeleteOptions{Recursive: true})
		refused(err)
		_, err = c.Txn(ctx, client.Op{Method: "DELETE", Key: name, Recursive: true})
		refused(err)
		refused(c.RemoveUser(ctx, name))
		refused(c.AddRole(ctx, name))
		refused(c.RemoveMember(ctx, name))
	}
	for key, want := range map[string]string{
		"": "/", "a//b//": "/a/b/", "../members/1": "/members/1", "/a/./b/..": "/a", "/..a/%2e?": "/..a/%252e%3F",
	} {
		_, _ = c.Delete(ctx, key, client.DeleteOptions{}) // only the request matters
		if sent != address+"/v2/keys"+want {
			t.Errorf("%q was sent to %s", key, sent)
		}
	}
}

func TestAWriteAcceptsOnlyAWritesResponse(t *testing.T) {
	for _, body := range []string{`{"action":"get","node":{"key":"/k"}}`, `{"status":"ok"}`} {
		address, _ := fakeEndpoint(t, func(w http.ResponseWriter) { io.WriteString(w, body) })
		c, err := client.New(client.Config{Endpoints: []string{address}})
		must.Succeed(t, err)
		if _, err := c.Set(t.Context(), "/k", "v", client.SetOptions{}); !errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("%s: %v", body, err)
		}
	}
}
