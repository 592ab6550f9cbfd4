package copies

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// keys writes and lists the keys of one API, in the words of cases.txt.
type keys struct {
	t        *testing.T
	endpoint string
	v3       bool
	large    map[string]string // by their words
}

func newKeys(t *testing.T, endpoint, api string) *keys {
	size := 4 << 20
	if api == "v3" {
		size = 1 << 20
	}
	return &keys{t, endpoint, api == "v3", map[string]string{
		"BIG": strings.Repeat("{}", size/2), "HALF": strings.Repeat("{}", lowLimit/4),
	}}
}

// response has the fields that the cases need of both APIs.
type response struct {
	Node   node
	Header struct {
		Revision int64 `json:",string"`
	}
	ID  string
	TTL int64 `json:",string"`
	Kvs []struct {
		Key, Value []byte
		Lease      string
	}
}

type node struct {
	Key, Value    string
	Key64         []byte
	Dir           bool
	TTL           int64
	ModifiedIndex int64
	Nodes         []node
}

func (k *keys) send(method, path, body string) response {
	k.t.Helper()
	status, text, err := server.Fetch(http.DefaultClient, method, k.endpoint+path, body)
	if err != nil || status >= http.StatusMultipleChoices {
		k.t.Fatalf("%s %s: %d, %v: %.200s", method, path, status, err, text)
	}
	var r response
	must.Succeed(k.t, json.Unmarshal([]byte(text), &r))
	return r
}

func (k *keys) call(method string, request map[string]any) response {
	k.t.Helper()
	body, err := json.Marshal(request)
	must.Succeed(k.t, err)
	return k.send("POST", "/v3/"+method, string(body))
}

// change carries out one word below a directory, and returns its index or revision.
func (k *keys) change(dir, word string) int64 {
	word, removes := strings.CutPrefix(word, "-")
	word, ttl, expires := strings.Cut(word, "~")
	name, value, isKey := strings.Cut(word, "=")
	key := dir + "/" + name
	value = cmp.Or(k.large[value], value)
	query := "?noValueOnSuccess=true"
	if expires {
		query += "&ttl=" + ttl
	}
	switch {
	case k.v3 && removes: // the key, and all keys below it
		return k.call("kv/deleterange", map[string]any{"key": []byte(key), "range_end": []byte(key + "0")}).Header.Revision
	case k.v3:
		put := map[string]any{"key": []byte(key), "value": []byte(value)}
		if expires {
			put["lease"] = k.call("lease/grant", map[string]any{"TTL": ttl}).ID
		}
		return k.call("kv/put", put).Header.Revision
	case removes:
		return k.send("DELETE", "/v2/keys"+key+"?recursive=true", "").Node.ModifiedIndex
	case isKey:
		return k.send("PUT", "/v2/raw"+key+query, value).Node.ModifiedIndex
	}
	return k.send("PUT", "/v2/keys"+key+"?dir=true&ttl="+ttl, "").Node.ModifiedIndex
}

// list returns the sorted words for all that is below a directory.
func (k *keys) list(dir string) []string {
	var nodes []node
	if k.v3 {
		for _, kv := range k.call("kv/range", map[string]any{"key": []byte(dir + "/"), "range_end": []byte(dir + "0")}).Kvs {
			n := node{Key: string(kv.Key), Value: string(kv.Value)}
			if kv.Lease != "" {
				n.TTL = k.call("lease/timetolive", map[string]any{"ID": kv.Lease}).TTL
			}
			nodes = append(nodes, n)
		}
	} else {
		nodes = k.send("GET", "/v2/keys"+dir+"?recursive=true&hidden=true&encoding=base64", "").Node.Nodes
	}
	return slices.Sorted(slices.Values(k.words(dir, nodes)))
}

func (k *keys) words(dir string, nodes []node) []string {
	var all []string
	for _, n := range nodes {
		if n.Key64 != nil {
			n.Key = strings.ToLower((&url.URL{Path: string(n.Key64)}).EscapedPath())
		}
		name := strings.TrimPrefix(n.Key, dir+"/")
		for word, value := range k.large {
			if n.Value == value {
				n.Value = word
			}
		}
		switch {
		case !n.Dir:
			all = append(all, name+"="+n.Value[:min(len(n.Value), 100)]+ttlWord(n.TTL))
		case len(n.Nodes) == 0 || n.TTL > 0:
			all = append(all, name+"/"+ttlWord(n.TTL))
		}
		all = append(all, k.words(dir, n.Nodes)...)
	}
	return all
}

// ttlWord rounds a TTL up to one of the two that the cases use.
func ttlWord(seconds int64) string {
	switch {
	case seconds == 0:
		return ""
	case seconds <= 9000:
		return "~9000"
	}
	return "~90000"
}
