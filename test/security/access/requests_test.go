package access

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"testing"

	guard "pando/internal/security/access"
	"pando/test/harness/apitest"
	"pando/test/harness/server"
)

// The servers have the keys /open/s/k and /shut/s/k, and each has a sibling with a lease.
const allowedDir, forbiddenDir = "open", "shut"

// otherAllowedDir differs from allowedDir, because the server drops or refuses a repeated path.
const otherAllowedDir = allowedDir + "/other"

var leaseIn = map[string]string{allowedDir: "1", forbiddenDir: "2"}

// traits say what a request does below /$/s.
type traits int

const (
	reads      traits = 1 << iota
	writes            // or may remove keys
	current           // it reads the state of the cluster, not that of the member
	waits             // for a change of /$/s/k
	local             // a write that the member judges by the rules that it has applied
	mapped            // roles do not count, because the client's address gives the right
	everywhere        // of a restriction: the client loses /open too
)

// keyRequest is a row of the table that all tests of rights to keys use. In its text, $ stands for a
// directory and # for the lease in that directory. <...> is sent in base64, and a header may follow
// " | ". A part in «...» is repeated for each of several directories.
type keyRequest struct {
	traits
	text string
}

// Deletions come last, so that the other requests find their keys.
var requestsV2 = []keyRequest{
	{reads, "GET /v2/keys/$/s/k"},
	{reads, "HEAD /v2/keys/$/s/k"},
	{reads, "GET /v2/keys/$/s/"},
	{reads, "GET /v2/keys/$/s/missing"},
	{reads, "GET /v2/keys/$/s/k | If-None-Match: *"},
	{reads, "GET /v2/keys/$/s/k?only=/open/s/k"},
	{reads, "GET /v2/keys/$?recursive=true"},
	{reads, "GET /v2/keys/$?recursive=true&depth=2&findValue=secret&countKeys=true"},
	{reads, "GET /v2/keys/$?tag=true"},
	{reads, "HEAD /v2/keys/$?tag=true | If-None-Match: *"},
	{reads | current, "GET /v2/keys/$/%73%2Fk?quorum=true"},
	{reads | current, "GET /v2/keys/$?quorum=true&recursive=true"},
	{reads | current, "GET /v2/keys/$?quorum=true&tag=true"},
	{reads, "GET /v2/keys/$?wait=true&recursive=true&waitIndex=1"},
	{reads, "GET /v2/keys/?wait=true&waitIndex=1«&only=/open/../$/s/k»"},
	{reads | waits, "GET /v2/keys/$/s/k?wait=true"},
	{reads | waits, "GET /v2/keys/$?wait=true&recursive=true&stream=true"},
	{reads | waits, "GET /v2/keys/$/s/k?wait=true&heartbeat=600 | Accept: text/event-stream"},
	{reads | waits, "GET /v2/keys/?wait=true&waitTimeout=600«&only=/$/s/k»"},
	{reads | waits, "GET /v2/keys/?wait=true&stream=true«&only=/$/»"},

	{reads, "GET /v2/raw/$/s/k"},
	{reads, "HEAD /v2/raw/$/s/k | If-None-Match: *"},
	{reads, "GET /v2/raw/$/s/missing?wait=true&waitTimeout=0"},
	{reads | current, "GET /v2/raw/$/s/k?quorum=true"},
	{reads | current, `GET /v2/raw/$/s/k | If-None-Match: "999999"`},
	{reads | waits, "GET /v2/raw/$/s/k?wait=true | If-None-Match: *"},

	{reads, "GET /v2/past/keys/$/s/k?index=5"},
	{reads, "GET /v2/past/keys/$?index=5&recursive=true"},
	{reads, "GET /v2/past/keys/$?tag=true"},

	{reads | mapped, "GET /v2/self/$/s/k"},
	{reads | mapped, "HEAD /v2/self/$?recursive=true"},
	{reads | mapped, "GET /v2/self/$ | Accept: text/plain"},
	{reads | mapped | current, "GET /v2/self/$/s/k?quorum=true"},
	{reads | mapped | waits, "GET /v2/self/$?wait=true&recursive=true"},

	{reads | current, txnOf(`«{"method":"GET","key":"/$/s/k"}»`)},
	{reads | current, txnOf(`«{"method":"GET","key":"/$","prevTag":"x"}»`)},
	{reads | current, txnOf(`{"method":"PUT","key":"/open/x"},«{"method":"GET","key":"/$/s/k","prevValue":"x"}»`)},

	{writes, "PUT /v2/keys/$/s/new value=1"},
	{writes, "PUT /v2/keys/$/s/k?prevValue=x value=1"},
	{writes, "PUT /v2/keys/$/s/k refresh=true&ttl=600"},
	{writes, "PUT /v2/keys/$ dir=true&prevExist=true&ttl=600"},
	{writes, "POST /v2/keys/$/s value=1"},
	{writes, "PUT /v2/raw/$/s/k 1"},
	{writes, `PUT /v2/raw/$/s/k 1 | If-Match: "1"`},
	{writes, txnOf(`«{"method":"PUT","key":"/open/../$/s/k"}»`)},
	{writes, txnOf(`{"method":"GET","key":"/open/s/k","prevValue":"x"},«{"method":"POST","key":"/$/s"}»`)},
	{reads | writes, txnOf(`{"method":"GET","key":"/$/s/k"},{"method":"PUT","key":"/$/s/k"}`)},
	{reads | writes, txnOf(`{"method":"PUT","key":"/$/s/k"},{"method":"GET","key":"/$/s/k"}`)},
	{reads | writes, txnOf(`«{"method":"DELETE","key":"/$","recursive":true,"prevTag":"x"}»`)},
	{writes, "DELETE /v2/raw/$/s/k"},
	{writes, "DELETE /v2/keys/$/s/k"},
	{writes, "DELETE /v2/keys/$?recursive=true"},
	{writes, txnOf(`«{"method":"DELETE","key":"/$","recursive":true}»`)},
}

func txnOf(ops string) string { return `POST /v2/txn {"ops":[` + ops + "]}" }

const (
	oneKey  = `"key":"</$/s/k>"`
	allKeys = `"key":"</$/>","range_end":"</$0>"`
	leader  = `"leader":{"name":"</$/s>",` + oneKey + `,"rev":999,"lease":1}`
)

// The JSON gateway calls the same methods as a gRPC client does.
var requestsV3 = slices.Concat([]keyRequest{
	{reads | current, `POST /v3/kv/range {` + oneKey + `}`},
	{reads, `POST /v3/kv/range {` + oneKey + `,"serializable":true,"revision":2}`},
	{reads | current, `POST /v3/kv/range {` + allKeys + `,"count_only":true}`},
	{reads | current, `POST /v3/kv/range {"key":"</open/>","range_end":"</$0>","limit":1}`},
	{reads, `POST /v3/watch {"create_request":{` + allKeys + `,"start_revision":1}}`},
	{reads | waits, `POST /v3/watch {"create_request":{` + oneKey + `}}`},
	{reads | waits, `POST /v3/watch {"create_request":{` + allKeys + `,"prev_kv":true}}`},
	{reads | current, `POST /v3/kv/txn {"compare":[«{` + allKeys + `}»],"success":[{"request_range":{"key":"</open/x>"}}]}`},
	{reads, `POST /v3/lease/timetolive {"ID":#,"keys":true}`},
	{reads | current, `POST /v3/election/leader {"name":"</$/s>"}`},
	{writes, `POST /v3/kv/put {` + oneKey + `}`},
	{reads | writes, `POST /v3/kv/put {` + oneKey + `,"prev_kv":true}`},
	{reads | writes, `POST /v3/kv/txn {"compare":[{` + oneKey + `}],"failure":[{"request_put":{` + oneKey + `}}]}`},
	{reads | writes, `POST /v3/kv/txn {"success":[{"request_range":{` + oneKey + `}},{"request_put":{` + oneKey + `}}]}`},
	{reads | writes, `POST /v3/kv/txn {"success":[{"request_put":{` + oneKey + `}},{"request_range":{` + oneKey + `}}]}`},
	{writes | local, `POST /v3/lease/keepalive {"ID":#}`},
	{writes, `POST /v3/lock/lock {"name":"</$/s/lock>","lease":1}`},
	{writes, `POST /v3/election/campaign {"name":"</$/s/office>","lease":1}`},
	{writes, `POST /v3/election/proclaim {` + leader + `}`},
	{writes, `POST /v3/election/resign {` + leader + `}`},
	{writes, `POST /v3/lock/unlock {` + oneKey + `}`},
	{writes, `POST /v3/lease/revoke {"ID":#}`},
	{writes, `POST /v3/kv/deleterange {` + allKeys + `}`},
	{reads | writes, `POST /v3/kv/deleterange {` + oneKey + `,"prev_kv":true}`},
},
	inEachBranch(reads|current, `"request_range":{`+allKeys+`}`),
	inEachBranch(reads|current, `"request_txn":{"compare":[{`+oneKey+`}]}`),
	inEachBranch(writes, `"request_put":{`+oneKey+`}`),
	inEachBranch(reads|writes, `"request_put":{`+oneKey+`,"prev_kv":true}`),
	inEachBranch(writes, `"request_delete_range":{`+allKeys+`}`),
	inEachBranch(reads|writes, `"request_delete_range":{`+allKeys+`,"prev_kv":true}`),
)

func inEachBranch(t traits, operation string) (all []keyRequest) {
	for _, body := range []string{`{"success":OPS}`, `{"failure":OPS}`, `{"failure":[{"request_txn":{"success":OPS}}]}`} {
		all = append(all, keyRequest{t, "POST /v3/kv/txn " + strings.Replace(body, "OPS", "[«{"+operation+"}»]", 1)})
	}
	return all
}

func (t traits) has(some traits) bool { return t&some != 0 }

var repeated, encoded = regexp.MustCompile(`«.*»`), regexp.MustCompile(`<.*?>`)

// in returns the request for some directories. Only a row with a repeated part can have several.
func (r keyRequest) in(dirs ...string) string {
	fill := func(text, dir string) string { return strings.NewReplacer("$", dir, "#", leaseIn[dir]).Replace(text) }
	text := repeated.ReplaceAllStringFunc(r.text, func(part string) (all string) {
		for _, dir := range dirs {
			all += fill(strings.Trim(part, "«»"), dir)
		}
		return strings.ReplaceAll(all, "}{", "},{")
	})
	return encoded.ReplaceAllStringFunc(fill(text, dirs[0]), func(key string) string {
		return base64.StdEncoding.EncodeToString([]byte(strings.Trim(key, "<>")))
	})
}

// forbidden returns the request for the forbidden directory: alone, first, in the middle and last.
func (r keyRequest) forbidden() []string {
	if !repeated.MatchString(r.text) {
		return []string{r.in(forbiddenDir)}
	}
	return []string{
		r.in(forbiddenDir), r.in(forbiddenDir, allowedDir), r.in(allowedDir, forbiddenDir, otherAllowedDir),
		r.in(allowedDir, forbiddenDir),
	}
}

// keyRoutes returns the HTTP routes that leave the check of rights to their handlers.
func keyRoutes(t *testing.T) (paths []string) {
	for path, rules := range apitest.Routes(t) {
		if rules.Read.Class == guard.Keys || rules.Change.Class == guard.Keys {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

func TestTheTableHasEveryRouteAndMethod(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{}, "--self")
	for _, route := range keyRoutes(t) {
		for _, method := range []string{"GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"} {
			request := method + " " + route
			if !slices.ContainsFunc(requestsV2, func(r keyRequest) bool { return strings.HasPrefix(r.text, request) }) {
				g.want(405, stranger, request) // or else the table needs a row
			}
		}
	}
}
