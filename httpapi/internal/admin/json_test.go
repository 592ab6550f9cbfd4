package admin

import (
	"bytes"
	"encoding/json"
	"net/http/httptest"
	"reflect"
	"testing"

	"pando/client"
	"pando/httpapi/internal/wire"
	"pando/internal/security/auth"
)

// FuzzReadDocument: a body is read as package json reads its first document.
func FuzzReadDocument(f *testing.F) {
	for _, text := range []string{
		`{"user":"a","password":"p\n\"\/","roles":[],"grant":["x","y"],"grant":["z"]}`,
		`{"role":"r","permissions":{"kv":{"read":["/*"]}},"grant":{},"Grant":{"KV":{"write":[]}}}`,
		` {"PEERURLS": ["http://a:1"]} `, `{"peerURLs":"a"}`, `{"peerURLs":[1]}`, `{"other":1e999}`,
		`{"user":"a","user":null}`, `{"user":"\ud800\ud800\udc00"}`, "{\"user\":\"\xff\"}",
		`{"uſer":"a"}`, `{"permİssions":{"kv":{"read":[]}}}`, "{\"user\":\"\\n\t\"}",
		"{}\x00", `{} {}`, `{"user":"a",}`, `{"user":"a"`, `[]`, `7`, ``,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		decodesAlike[auth.User](t, text)
		decodesAlike[auth.Role](t, text)
		decodesAlike[client.Member](t, text)
	})
}

func decodesAlike[T any](t *testing.T, text []byte) {
	var got, want T
	text = text[:min(len(text), wire.ChunkSize-1)]
	err := readDocument(httptest.NewRecorder(), httptest.NewRequest("PUT", "/", bytes.NewReader(text)), &got)
	wantErr := json.NewDecoder(bytes.NewReader(text)).Decode(&want)
	if !reflect.DeepEqual(got, want) || (err == nil) != (wantErr == nil) {
		t.Errorf("%q: got %#v, %v; want %#v, %v", text, got, err, want, wantErr)
	}
}
