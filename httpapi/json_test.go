package httpapi

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"pando/auth"
)

// FuzzDecodeJSON: values and errors are those of package json.
func FuzzDecodeJSON(f *testing.F) {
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
		decodesAlike[clientMember](t, text)
	})
}

func decodesAlike[T any](t *testing.T, text []byte) {
	var got, want T
	err, wantErr := decodeJSON(text, &got), json.Unmarshal(text, &want)
	if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Errorf("%q: got %#v, %v; want %#v, %v", text, got, err, want, wantErr)
	}
}
