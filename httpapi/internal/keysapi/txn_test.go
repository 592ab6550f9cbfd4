package keysapi_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"pando/httpapi"
	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/seeds/property"
)

// stateOf returns all that a store has: tree, index, counters, events and the next expiration.
func stateOf(g *apitest.Rig) string {
	var b strings.Builder
	_, err := g.Store.Image().WriteTo(&b)
	next, _ := g.Store.NextExpiration()
	// Each request counts a failed read of whether there are passwords.
	return fmt.Sprint(failedGets.ReplaceAllString(b.String(), ""), err, next, g.View().Replaced(), g.View().Root().Weight())
}

var failedGets = regexp.MustCompile(`"getsFail":\d+`)

type testOp map[string]string

var writeFields = map[string][]string{
	"PUT":    {"value", "dir", "ttl", "refresh", "prevValue", "prevIndex", "prevExist"},
	"POST":   {"value", "dir", "ttl"},
	"DELETE": {"dir", "recursive", "prevValue", "prevIndex"},
}

var genOp = rapid.Custom(func(t *rapid.T) testOp {
	one := func(among ...string) string { return rapid.SampledFrom(among).Draw(t, "") }
	op := testOp{"method": one("PUT", "PUT", "DELETE", "PUT", "POST"), "key": one("/a/x", "/a", "/b", "/a/y", "/a/_h/z", "/b/x", "/")}
	for _, name := range writeFields[op["method"]] {
		text := map[string]string{
			"value": one("1", "2", ""), "ttl": one("", "5", "9"), "recursive": one("true", ""), "dir": one("", "", "", "true"),
		}[name]
		if text != "" {
			op[name] = text
		}
	}
	switch extra := one("", "", "", "", "prevValue", "prevIndex", "prevExist", "refresh"); {
	case !slices.Contains(writeFields[op["method"]], extra):
	case extra == "refresh":
		op[extra], op["value"], op["ttl"] = "true", "", "7"
	case extra == "prevExist":
		op[extra] = one("true", "false")
	default:
		op[extra] = one("1", "2", "4", "5", "6")
	}
	return op
})

func doAlone(g *apitest.Rig, op testOp) *httptest.ResponseRecorder {
	query := url.Values{}
	for name, text := range op {
		query.Set(name, text)
	}
	return g.Request(op["method"], wire.KeysRoute+op["key"]+"?"+query.Encode(), "")
}

// TestTxnIsItsRequests compares each transaction with its operations, sent one by one to a twin. A
// twin on which one has failed is replaced by one that never saw them.
func TestTxnIsItsRequests(outer *testing.T) {
	property.Check(outer, func(t *rapid.T) {
		g, twin := apitest.NewRig(outer, httpapi.Options{}), apitest.NewRig(outer, httpapi.Options{})
		var kept []testOp
		for _, ops := range rapid.SliceOfN(rapid.SliceOfN(genOp, 1, 5), 4, 12).Draw(t, "transactions") {
			body, _ := json.Marshal(map[string]any{"ops": ops})
			got := g.Request("POST", wire.TxnRoute, string(body))
			status, want := oneByOne(twin, ops)
			if status == 200 {
				kept = append(kept, ops...)
			} else {
				twin = apitest.NewRig(outer, httpapi.Options{})
				oneByOne(twin, kept)
			}
			if got.Code != status || got.Body.String() != want+"\n" || got.Header().Get("X-Etcd-Index") != wire.Decimal(twin.View().Index) {
				t.Fatalf("%s\n got %d %s%v\nwant %d %s", body, got.Code, got.Body, got.Header(), status, want)
			}
			if stateOf(g) != stateOf(twin) {
				t.Fatalf("after %s\n got %s\nwant %s", body, stateOf(g), stateOf(twin))
			}
		}
		for _, seconds := range []time.Duration{5, 7, 9} {
			g.Expire(outer, apitest.Time.Add(seconds*time.Second))
			if twin.Expire(outer, apitest.Time.Add(seconds*time.Second)); stateOf(g) != stateOf(twin) {
				t.Fatalf("after %d s\n got %s\nwant %s", seconds, stateOf(g), stateOf(twin))
			}
		}
	})
}

// oneByOne returns the answer that a transaction of the operations has to get.
func oneByOne(g *apitest.Rig, ops []testOp) (status int, body string) {
	var answers []string
	before := g.View().Index
	for i, op := range ops {
		w := doAlone(g, op)
		if failure, _, failed := strings.Cut(w.Body.String(), `"index":`); failed {
			return w.Code, fmt.Sprintf(`%s"index":%d,"op":%d}`, failure, before, i)
		}
		answers = append(answers, strings.TrimSpace(w.Body.String()))
	}
	return 200, `{"action":"txn","results":[` + strings.Join(answers, ",") + "]}"
}

// tagOfD is that of a directory and a key in it, both at index 4. It is the same in every version.
const tagOfD = "17272ecdd8665f79451d42c1"

// txnCases meet the key /d/k with the value "v". A body that begins with [ is the list of operations.
var txnCases = []struct {
	body   string
	status int
	want   string // a part of the answer
}{
	{`[{"method":"get","key":"d"},{"method":"Put","key":"d/n"}]`, 200, `{"key":"/d","dir":true,"tag":"` + tagOfD + `","count":1,`},
	{`[{"method":"PUT","key":"d/n"},{"method":"GET","key":"d"},{"method":"PUT","key":"d/m"}]`, 200, `"count":2,`},
	{`[{"method":"GET","key":"/"}]`, 200, `"node":{"dir":true,"tag":`},
	{`[{"method":"GET","key":"/x"}]`, 200, `[{"errorCode":100,"message":"Key not found","cause":"/x","index":4}]`},
	{`[{"method":"GET","key":"/d/k/x","prevExist":false}]`, 200, `[{"errorCode":104,`},
	{`[{"method":"GET","key":"/d/k","prevValue":"v","prevIndex":4,"prevExist":"true"}]`, 200, `"value":"v"`},
	{`[{"method":"GET","key":"/x","prevExist":true}]`, 404, `"index":4,"op":0}`},
	{`[{"method":"GET","key":"/d/k","prevIndex":"3"}]`, 412, `[3 != 4]`},
	{`[{"method":"GET","key":"/d","prevValue":"v"}]`, 403, `:102,`},
	{`[{"method":"GET","key":"/d/k/x","prevValue":"v"}]`, 400, `:104,`},
	{`[{"method":"GET","key":"/d","prevExist":false}]`, 412, `:105,`},
	{`[{"method":"DELETE","key":"/d","recursive":true,"prevTag":"` + tagOfD + `"}]`, 200, `"delete"`},
	{`[{"method":"PUT","key":"/d/_h"},{"method":"DELETE","key":"/d","recursive":true,"prevTag":"` + tagOfD + `"}]`, 412, `"index":4,"op":1}`},
	{`[{"method":"GET","key":"/d/k","prevTag":"x"}]`, 412, `:101,`},
	{`[{"method":"GET","key":"/x","prevTag":"x"}]`, 404, `:100,`},
	{`[{"method":"PUT","key":"../2/a%20b/","value":1.50e3}]`, 200, `"key":"/2/a%20b","value":"1.50e3"`},
	{`[{"method":"PUT","key":"a","value":false,"ttl":5}]`, 200, `"value":"false","expiration"`},
	{`[{"method":"PUT","key64":"L/8=","value64":"/g=="}]`, 200, `"key64":"L/8=","value64":"/g=="`},
	{`[{"method":"PUT","key":"a","value":"\ud83d\ude00\\ud800"}]`, 200, `😀\\ud800`},
	{"\uFEFF" + `{"ops":[{"method":"GET","key":"a"}]}`, 200, `txn`},
	{`[{"method":"PUT","key":"a","value":"\ud800"}]`, 400, `:210,`},
	{`[{"method":"PUT","key":"a","value":"` + "\xe4" + `"}]`, 400, `:210,`},
	{``, 400, `:210,`},
	{`{"ops":[{"method":"PUT","key":"a"}]}{}`, 400, `:210,`},
	{`{"ops":[{"method":"PUT","key":"a"}],"ops":[]}`, 400, `:209,`},
	{`{"ops":[{"method":"PUT","key":"a"}],"":1}`, 400, `:209,`},
	{`{"ops":{}}`, 400, `:209,`},
	{`null`, 400, `:209,`},
	{`[]`, 400, `:209,`},
	{`[null]`, 400, `:209,`},
	{`[` + strings.Repeat(`{"method":"PUT","key":"a"},`, 8) + `{}]`, 400, `--max-txn-ops allows 8`},
	{`[{"method":"HEAD","key":"a"}]`, 400, `:209,`},
	{`[{"method":"POST"}]`, 400, `:209,`},
	{`[{"method":"PUT","key":"a","prevvalue":"v"}]`, 400, `:209,`},
	{`[{"method":"PUT","key":"a","value":"","value64":""}]`, 400, `twice`},
	{`[{"method":"PUT","key":"a","value64":"?"}]`, 400, `:209,`},
	{`[{"method":"PUT","key":"a","prevIndex":0}]`, 400, `:209,`},
	{`[{"method":"PUT","key":"a","prevIndex":null}]`, 400, `:209,`},
	{`[{"method":"PUT","key":"a","prevValue":""}]`, 400, `:201,`},
	{`[{"method":"PUT","key":"a","ttl":-1}]`, 400, `:202,`},
	{`[{"method":"PUT","key":"a","refresh":true}]`, 400, `:212,`},
	{`[{"method":"PUT","key":"` + strings.Repeat("/a", store.MaxElements+1) + `"}]`, 400, `key is too deep`},
	{`[` + strings.Repeat(`{"method":"PUT","key":"`+strings.Repeat("/a", store.MaxElements)+`"},`, 5) + `{"method":"GET","key":"a"}]`, 400, `too deep for one`},
	{`[{"method":"GET","key":"d","recursive":true}]`, 400, `:209,`},
	{`[{"method":"GET","key":"d","prevTag":""}]`, 400, `:209,`},
	{`[{"method":"DELETE","key":"d/k","prevExist":false}]`, 400, `:209,`},
	{`[{"method":"DELETE","key":"d","prevTag":"x"}]`, 400, `:209,`},
}

func wholeTxn(body string) string {
	if strings.HasPrefix(body, "[") {
		return `{"ops":` + body + `}`
	}
	return body
}

func TestTxnBodies(t *testing.T) {
	for _, c := range txnCases {
		g := apitest.NewRig(t, httpapi.Options{})
		g.Request("PUT", wire.KeysRoute+"/d/k", "value=v")
		w := g.Request("POST", wire.TxnRoute+"?encoding=base64", wholeTxn(c.body))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) || w.Code != 200 && g.View().Index != 4 {
			t.Errorf("%.200s: %d %s", c.body, w.Code, w.Body)
		}
	}
}

// FuzzTxn checks that a body is read as package json reads it, or refused with nothing written.
func FuzzTxn(f *testing.F) {
	for _, c := range txnCases {
		f.Add(wholeTxn(c.body))
	}
	f.Fuzz(func(t *testing.T, body string) {
		g := apitest.NewRig(t, httpapi.Options{})
		w := g.Request("POST", wire.TxnRoute, body)
		if w.Code >= 500 || !json.Valid(w.Body.Bytes()) || w.Code != 200 && g.View().Index != 3 {
			t.Fatal(w.Code, w.Body)
		}
		b, err := parse.Txn(body, 8, apitest.Time)
		if err != nil {
			return
		}
		var want struct{ Ops []map[string]any }
		in := json.NewDecoder(strings.NewReader(strings.TrimPrefix(body, "\uFEFF")))
		in.UseNumber()
		if err := in.Decode(&want); err != nil || len(want.Ops) != len(b.Ops) {
			t.Fatal(err, want, b.Ops)
		}
		for i, op := range b.Ops {
			value, given := want.Ops[i]["value"]
			if given && fmt.Sprint(value) != op.Val || !keysapi.WithinPath(path.Clean(op.Path), wire.KeysPrefix) {
				t.Fatalf("%v is read as %+v", want.Ops[i], op)
			}
		}
	})
}

// TestTagsTellStatesApart also checks that a snapshot keeps them.
func TestTagsTellStatesApart(outer *testing.T) {
	ttlOfDirectory := regexp.MustCompile(`"dir":true,"expiration":"[^"]*","ttl":\d+`)
	property.Check(outer, func(t *rapid.T) {
		g, states, tags := apitest.NewRig(outer, httpapi.Options{}), map[string]string{}, map[string]string{}
		for _, op := range rapid.SliceOfN(genOp, 20, 60).Draw(t, "ops") {
			doAlone(g, op)
			tag := g.Request("GET", wire.KeysRoute+"/a?tag=true", "").Header().Get("ETag")
			state := g.Request("GET", wire.KeysRoute+"/a?recursive=true&hidden=true", "").Body.String()
			if state = ttlOfDirectory.ReplaceAllString(state, `"dir":true`); tag == "" {
				continue
			}
			if cmp.Or(states[tag], state) != state || cmp.Or(tags[state], tag) != tag {
				t.Fatalf("%s has the tag %s, and had %s. That tag was of %s", state, tag, tags[state], states[tag])
			}
			states[tag], tags[state] = state, tag
		}
		var image bytes.Buffer
		_, _ = g.Store.Image().WriteTo(&image) // Prepare would fail
		restored := store.New(store.Options{})
		install, err := restored.Prepare(&image)
		if err != nil {
			t.Fatal(err)
		}
		if install(); restored.View().Root().Tag() != g.View().Root().Tag() {
			t.Fatal("a snapshot has changed the tag")
		}
	})
}

func TestIfNoneMatchOfADirectory(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	g.Request("PUT", wire.KeysRoute+"/d/k", "value=v")
	get := func(query string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", wire.KeysRoute+"/d?"+query, nil)
		r.Header.Set("If-None-Match", `"`+tagOfD+`"`)
		g.Handler.ServeHTTP(w, r)
		return w
	}
	if w := get("tag=true&recursive=true"); w.Code != 304 || w.Body.Len() > 0 {
		t.Error(w.Code, w.Body)
	}
	if w := get(""); w.Code != 200 || w.Header().Get("ETag") != "" || strings.Contains(w.Body.String(), "tag") {
		t.Error(w.Code, w.Header(), w.Body)
	}
	g.Request("PUT", wire.KeysRoute+"/d/sub/_h", "value=v")
	for _, query := range []string{"tag=true", "tag=true&recursive=true&values=false"} {
		if w := get(query); w.Code != 200 || strings.Count(w.Body.String(), `"tag":`+w.Header().Get("ETag")) != 1 {
			t.Error(w.Code, w.Header(), w.Body)
		}
	}
}
