package parse_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/httpapi"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/need"
)

// plenty is enough memory for any body of these tests.
const plenty = 64 << 20

// formRig is a keys API whose memory for bodies the test controls.
type formRig struct {
	*apitest.Rig
	bodies *wire.Allowance
}

func newFormRig(t testing.TB) *formRig {
	s, bodies := apitest.NewMember(t, store.Options{}), &wire.Allowance{Limit: plenty, AwaitTurn: atOnce}
	g := &gate.Gate{Server: s, Guard: access.New(access.Options{Member: s}), Budget: budget.New(budget.Options{}), Logger: zap.NewNop()}
	keys := keysapi.New(s, g, keysapi.Options{
		Bodies: bodies, BodyBytes: httpapi.DefaultLimits().BodyBytes, Now: apitest.Now, Observer: &apitest.Observer{},
	})
	return &formRig{&apitest.Rig{Member: s, Handler: keys}, bodies}
}

// sent is a request with a body, and its fields by name.
type sent struct {
	method, target string
	fields         map[string]string
	body           string
}

func (s sent) String() string {
	return fmt.Sprintf("%s %s %v %.100q", s.method, s.target, s.fields, s.body)
}

// send returns the status of the answer, the value of the node in it, and the cause if there is none.
func (g *formRig) send(s sent) (status int, value, cause string) {
	r, _ := http.NewRequest(s.method, s.target, strings.NewReader(s.body))
	for name, text := range s.fields {
		r.Header.Set(name, text)
	}
	w := httptest.NewRecorder()
	g.Handler.ServeHTTP(w, r)
	var answer struct {
		Cause string
		Node  struct{ Value string }
	}
	_ = json.Unmarshal(w.Body.Bytes(), &answer)
	return w.Code, answer.Node.Value, answer.Cause
}

func contentType(t string) map[string]string { return map[string]string{"Content-Type": t} }

// parts is a multipart form and the fields that go with it.
func parts(t testing.TB, pairs ...string) (fields map[string]string, body string) {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	for i := 0; i < len(pairs); i += 2 {
		if err := w.WriteField(pairs[i], pairs[i+1]); err != nil {
			t.Fatal(err)
		}
	}
	w.Close()
	return contentType(w.FormDataContentType()), b.String()
}

// packed is a text in a coding of HTTP.
func packed(t testing.TB, coding, text string) string {
	var b bytes.Buffer
	var w io.WriteCloser
	switch coding {
	case "gzip":
		w = gzip.NewWriter(&b)
	case "zlib":
		w = zlib.NewWriter(&b)
	default:
		w, _ = flate.NewWriter(&b, flate.BestSpeed)
	}
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	w.Close()
	return b.String()
}

// TestFormsInEveryShape: whatever clients call a form, its value is stored.
func TestFormsInEveryShape(t *testing.T) {
	multi, multiBody := parts(t, "value", "new")
	const curlFile = "--------------------------d74496d66958873e\r\nContent-Disposition: form-data; name=\"value\"; filename=\"f.txt\"\r\n" +
		"Content-Type: text/plain\r\n\r\nnew\r\n--------------------------d74496d66958873e--\r\n"
	const base64Part = "--b\r\nContent-Disposition: form-data; name=value\r\nContent-Transfer-Encoding: Base64\r\n\r\nbm\r\nV3\r\n--b--"
	encoded := func(contentType, coding string) map[string]string {
		return map[string]string{"Content-Type": contentType, "Content-Encoding": coding}
	}
	for _, s := range []sent{
		{"", "", contentType(parse.FormType), "value=new"},
		{"", "", contentType("Application/X-WWW-Form-URLEncoded; charset=utf-8"), "value=new"},
		{"", "", contentType("application/x-www-form-urlencoded;"), "value=new"},
		{"", "", contentType("application/x-www-form-urlencoded; a"), "value=new"},
		{"", "", contentType(" application/x-www-form-urlencoded charset=utf-8; charset=utf-8"), "value=new"},
		{"", "", contentType(parse.FormType + ", " + parse.FormType), "value=new"},
		{"", "", nil, "value=new"},
		{"", "", nil, "value=new;ttl=30"},
		{"", "", contentType(""), "value=new"},
		{"", "", contentType("text/plain;charset=UTF-8"), "value=new"},
		{"", "", contentType("application/octet-stream"), "dir=false&value=new&ttl="},
		{"", "", contentType("application/json"), "&value=new&"},
		{"", "", contentType("multipart/form-data"), "value=ne%77"},
		{"", "", multi, multiBody},
		{"", "", contentType("multipart/form-data"), multiBody},
		{"", "", contentType(parse.FormType), multiBody},
		{"", "", nil, curlFile},
		{"", "", contentType("multipart/form-data; boundary=\"a b\"c"), strings.ReplaceAll(curlFile, "\r\n", "\n")},
		{"", "", multi, "\r\n" + multiBody},
		{"", "", multi, base64Part},
		{"", "", encoded(parse.FormType, "gzip"), packed(t, "gzip", "value=new")},
		{"", "", encoded("", "GZIP"), packed(t, "gzip", "value=new")},
		{"", "", encoded(parse.FormType, "x-gzip, identity"), packed(t, "gzip", "value=new")},
		{"", "", encoded(parse.FormType, "deflate"), packed(t, "zlib", "value=new")},
		{"", "", encoded(parse.FormType, "deflate"), packed(t, "flate", "value=new")},
		{"", "", encoded(multi["Content-Type"], "gzip"), packed(t, "gzip", multiBody)},
		{"", "", encoded(parse.FormType, "gzip"), "value=new"},
		{"", "", encoded(parse.FormType, "deflate"), "value=new"},
		{"", "", encoded(parse.FormType, "UTF-8"), "value=new"},
	} {
		g := newFormRig(t)
		for _, s.method = range []string{"PUT", "POST"} {
			s.target = "/v2/keys/" + s.method
			if status, value, cause := g.send(s); status != 201 || value != "new" {
				t.Errorf("%v: %d, %q, %s", s, status, value, cause)
			}
		}
		if used := g.bodies.Used(); used != 0 {
			t.Errorf("%v: %d bytes of the budget are lost", s, used)
		}
	}
}

// TestBodiesThatAreNoFormAreRefused: whoever sends a value alone does not get an empty key.
func TestBodiesThatAreNoFormAreRefused(t *testing.T) {
	none, noneBody := parts(t, "file", "new")
	both, bothBody := parts(t, "value", "new")
	coded := func(coding string) map[string]string {
		return map[string]string{"Content-Type": parse.FormType, "Content-Encoding": coding}
	}
	whole := packed(t, "gzip", "value=new")
	for _, c := range []struct {
		sent
		cause string
	}{
		{sent{"", "", contentType(parse.FormType), "new"}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "'value=new'"}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "ttl=5&'value=new'"}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), `"value=new"&ttl=5`}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), `{"value":"x=y"}`}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "http://h/?a=b&c=d"}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "bmV3Cg=="}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "bmV3IQo="}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "100% a&b;"}, parse.CauseNoForm},
		{sent{"", "", contentType(parse.FormType), "value=100%"}, "invalid URL escape"},
		{sent{"", "", contentType(parse.FormType), "listen=1\nport=2\n"}, parse.CauseNoForm},
		{sent{"", "", contentType("application/json"), `{"value":"new"}`}, parse.CauseNoForm},
		{sent{"", "", contentType("application/json"), `"value=new"`}, parse.CauseNoForm},
		{sent{"", "", contentType("text/plain"), "new"}, parse.CauseNoForm},
		{sent{"", "", contentType("text/plain"), "value"}, parse.CauseNoForm},
		{sent{"", "", nil, "a=1\nvalue=2\n"}, parse.CauseNoForm},
		{sent{"", "", nil, "http://h/?a=b&value=c"}, parse.CauseNoForm},
		{sent{"", "", nil, "\x00\xff"}, parse.CauseNoForm},
		{sent{"", "", nil, "--\nContent-"}, parse.CauseNoForm},
		{sent{"", "", none, noneBody}, parse.CauseNoForm},
		{sent{"", "", both, bothBody[:len(bothBody)-10]}, "multipart"},
		{sent{"", "", both, bothBody[:len(bothBody)-70]}, "multipart"},
		{sent{"", "", contentType(";;;"), "value=x"}, "mime: no media type"},
		{sent{"", "", contentType("a/b/c"), "value=x"}, "mime: unexpected content after media subtype"},
		{sent{"", "", coded("br"), "value=new"}, "unknown Content-Encoding br: "},
		{sent{"", "", coded("gzip, gzip"), whole}, "unknown Content-Encoding gzip, gzip: "},
		{sent{"", "", coded("gzip"), "a value alone"}, "Content-Encoding gzip: gzip: invalid header"},
		{sent{"", "", coded("gzip"), whole[:len(whole)-5]}, "Content-Encoding gzip: unexpected EOF"},
		{sent{"", "", coded("deflate"), whole}, "Content-Encoding deflate: flate: corrupt input"},
	} {
		for _, c.method = range []string{"PUT", "POST"} {
			for _, c.target = range []string{"/v2/keys/k", "/v2/keys/k?ttl=60&prevExist=false", "/v2/keys/k?dir=false"} {
				g := newFormRig(t)
				if status, value, cause := g.send(c.sent); status != 400 || !strings.Contains(cause, c.cause) {
					t.Errorf("%v: %d, %q, %s; want %s", c.sent, status, value, cause, c.cause)
				}
				if g.View().Index != 3 {
					t.Errorf("%v: something was written", c.sent)
				}
				if used := g.bodies.Used(); used != 0 {
					t.Errorf("%v: %d bytes of the budget are lost", c.sent, used)
				}
			}
		}
	}
}

// TestBodiesThatMayGiveNoValue: where nothing is lost, any body is accepted, as by etcd.
func TestBodiesThatMayGiveNoValue(t *testing.T) {
	multi, multiBody := parts(t, "value", "body", "ttl", "5")
	for _, c := range []struct {
		sent
		value string
	}{
		{sent{"PUT", "", nil, ""}, ""},
		{sent{"PUT", "", contentType(parse.FormType), ""}, ""},
		{sent{"PUT", "", map[string]string{"Content-Encoding": "gzip"}, packed(t, "gzip", "")}, ""},
		{sent{"PUT", "?dir=true", nil, ""}, ""},
		{sent{"PUT", "?dir=true", contentType("application/json"), "{}"}, ""},
		{sent{"PUT", "", contentType(parse.FormType), "value"}, ""},
		{sent{"PUT", "", contentType(parse.FormType), "ttl=60"}, ""},
		{sent{"PUT", "", contentType(parse.FormType), "x=1"}, ""},
		{sent{"PUT", "", contentType(parse.FormType), "Value=x&TTL=50&&a="}, ""},
		{sent{"PUT", "", contentType("text/plain"), "noValueOnSuccess=true"}, ""},
		{sent{"PUT", "?value=query", contentType(parse.FormType), "new"}, "query"},
		{sent{"PUT", "?value=query", contentType("application/json"), "{}"}, "query"},
		{sent{"PUT", "?value=", contentType("text/plain"), "new"}, ""},
		// etcd reads a declared form before the query, and nothing but the query if there is none.
		{sent{"PUT", "?value=query", contentType(parse.FormType), "value=body"}, "body"},
		{sent{"PUT", "?value=query", nil, "value=body"}, "query"},
		{sent{"PUT", "?value=query", multi, multiBody}, "query"},
	} {
		g := newFormRig(t)
		c.target = "/v2/keys/k" + c.target
		if status, value, cause := g.send(c.sent); status != 201 || value != c.value {
			t.Errorf("%v: %d, %q, %s; want %q", c.sent, status, value, cause, c.value)
		}
	}
	g := newFormRig(t)
	g.Request("PUT", "/v2/keys/k", "value=kept")
	refresh := sent{"PUT", "/v2/keys/k?refresh=true&ttl=5&prevExist=true", contentType("application/json"), "{}"}
	if status, value, cause := g.send(refresh); status != 200 || value != "kept" {
		t.Errorf("a refresh with a body: %d, %q, %s", status, value, cause)
	}
}

// TestPackedAndMultipartFormsAreBounded: the limits of bodies hold for what they become, and the memory for that is the budget's.
func TestPackedAndMultipartFormsAreBounded(t *testing.T) {
	need.NoRaceDetector(t)
	longest := int(httpapi.DefaultLimits().BodyBytes)
	form := func(n int) string { return "value=" + strings.Repeat("v", n-len("value=")) }
	coded := map[string]string{"Content-Type": parse.FormType, "Content-Encoding": "gzip"}
	exact, over := packed(t, "gzip", form(longest)), packed(t, "gzip", form(longest+1))
	multi, multiBody := parts(t, "value", strings.Repeat("v", longest/2), "other", strings.Repeat("o", longest/3))
	g := newFormRig(t)
	budget := g.bodies
	beyond := func(limit int) string {
		return fmt.Sprintf("http: POST too large: the request needs more than the %d bytes that this server has for request bodies, "+
			"which a low memory limit reduces (--memory-limit)", limit)
	}
	for _, c := range []struct {
		fields map[string]string
		body   string
		limit  int64
		status int
		cause  string
	}{
		{coded, exact, plenty, 201, ""},
		{coded, over, plenty, 400, parse.CauseTooLarge},
		{coded, exact, int64(longest) / 2, 400, beyond(longest / 2)},
		{multi, multiBody, plenty, 200, ""},
		{multi, multiBody, int64(len(multiBody)), 400, beyond(len(multiBody))},
		{nil, strings.Repeat("v", longest+1), plenty, 400, parse.CauseTooLarge},
	} {
		budget.Limit = c.limit
		if status, _, cause := g.send(sent{"PUT", "/v2/keys/k", c.fields, c.body}); status != c.status || cause != c.cause {
			t.Errorf("%v, %d bytes: %d %s, want %d %s", c.fields, len(c.body), status, cause, c.status, c.cause)
		}
		if used := budget.Used(); used != 0 {
			t.Errorf("%v: %d bytes of the budget are lost", c.fields, used)
		}
	}
	twice, twiceBody := parts(t, slices.Repeat([]string{"value", strings.Repeat("v", wire.ChunkSize+1)}, 300)...)
	budget.Limit = 24 << 20 // enough for the body and one of its values, not for all of them
	if status, _, cause := g.send(sent{"PUT", "/v2/keys/k", twice, twiceBody}); status != 200 {
		t.Errorf("a parameter in many parts: %d %s", status, cause)
	}
	many, manyBody := parts(t, make([]string, 2*parse.MaxParameters)...)
	if status, _, cause := g.send(sent{"PUT", "/v2/keys/k", many, manyBody}); status != 400 || cause != parse.ErrTooManyParameters.Error() {
		t.Errorf("too many parts: %d %s", status, cause)
	}
}

// FuzzForm: no body loses memory of the budget, and none that gives no parameter becomes an empty value.
func FuzzForm(f *testing.F) {
	multi, multiBody := parts(f, "value", "new", "ttl", "5")
	for _, contentType := range []string{"", parse.FormType, "application/json", multi["Content-Type"], ";"} {
		for coding, body := range map[string]string{"": "value=new&ttl=5", "gzip": packed(f, "gzip", multiBody), "deflate": packed(f, "zlib", "{}"), "br": "\x0b\x02"} {
			f.Add(contentType, coding, "dir=true", body)
			f.Add(contentType, "", "", multiBody+body)
		}
	}
	bodies, shared := &wire.Allowance{Limit: plenty, AwaitTurn: atOnce}, budget.New(budget.Options{})
	f.Fuzz(func(t *testing.T, contentType, coding, query, text string) {
		r, _ := http.NewRequest("PUT", "/v2/keys/k", strings.NewReader(text))
		r.Header = http.Header{"Content-Type": {contentType}, "Content-Encoding": {coding}}
		sent := parse.NewForm(bodies, shared)
		err := sent.Read(httptest.NewRecorder(), r, httpapi.DefaultLimits().BodyBytes)
		c, refused := parse.Command("PUT", "/k", query, &sent, apitest.Time)
		if sent.Release(); bodies.Used() != 0 {
			t.Fatalf("%d bytes of the budget are lost", bodies.Used())
		}
		bare := text != "" && coding == "" && !strings.ContainsAny(text, "=%") && !slices.ContainsFunc(parse.ParamNames[:], func(name string) bool {
			return strings.Contains(text, name)
		})
		if bare && !strings.Contains(query, "value") && !c.Dir && c.Refresh == nil && err == nil && refused == nil {
			t.Fatalf("%q becomes an empty value", text)
		}
	})
}

func TestALongBodyOfAWatchIsRefused(t *testing.T) {
	c := apitest.Dial(t, apitest.NewRig(t, httpapi.Options{}).Listen(t))
	go func() {
		_, _ = c.Write([]byte("GET /v2/keys/k?wait=true HTTP/1.1\r\nHost: h\r\nContent-Length: 1073741824\r\n\r\n" + strings.Repeat("x", 2*parse.MaxDiscard)))
	}()
	apitest.CheckRefused(t, c.Answer("GET"), 400, 210, "http: POST too large")
}

func atOnce(http.ResponseWriter, *http.Request, int64) (done func()) { return func() {} }
