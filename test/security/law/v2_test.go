//go:build long

package law

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"pando/internal/security/access"
	"pando/test/harness/apitest"
)

const (
	formType = "application/x-www-form-urlencoded"
	jsonType = "application/json"
)

// routes are what the client port serves besides v3.
type routes struct {
	forKeys, others []string
	described       *openapi3.T
}

func loadRoutes(t *testing.T) routes {
	r := routes{described: apitest.LoadOpenAPI(t).T}
	table := apitest.Routes(t)
	for _, route := range slices.Sorted(maps.Keys(table)) {
		if table[route].Read.Class == access.Keys {
			r.forKeys = append(r.forKeys, route)
		} else {
			r.others = append(r.others, route)
		}
	}
	return r
}

// request returns a random request. Most requests are for keys, and have a method of their route.
func (r routes) request(d draft) request {
	if d.oneIn(12) {
		return request{call: otherCall(d, pick(d.dice, r.others...))}
	}
	route := pick(d.dice, "/v2/keys", pick(d.dice, r.forKeys...), pick(d.dice, r.forKeys...))
	q := request{door: keys}
	operations, key := r.operationsOf(route), d.key()
	switch {
	case route == "/v2/self":
		q.door = self
		key = pick(d.dice, "", "/"+pick(d.dice, mappedNames...)+pick(d.dice, "", "", "", "/"+path.Base(key)))
	case r.described.Paths.Value(route) != nil && r.described.Paths.Value(route+"/{key}") == nil:
		key = "" // the keys are in the body
	}
	method := pick(d.dice, slices.Sorted(maps.Keys(operations))...)
	if operations["GET"] != nil && !d.oneIn(3) {
		method = "GET"
	}
	c := httpCall{method: method, path: route + spell(d, key), header: http.Header{}}
	if d.oneIn(10) {
		c.method = pick(d.dice, "GET", "HEAD", "PUT", "POST", "DELETE")
	}
	query := r.fill(d, &c, operations[method])
	if strings.HasPrefix(route, "/v2/past") {
		query.Set(pick(d.dice, "index", "index", "revision"), fmt.Sprint(d.number(d.index)))
	}
	c.query = query.Encode()
	q.call, q.writes = c, c.method != "GET" && c.method != "HEAD"
	q.lingers = !q.writes && query.Has("wait")
	return q
}

// operationsOf returns a route's operations by method. A route that is not described reads as /v2/keys does.
func (r routes) operationsOf(route string) map[string]*openapi3.Operation {
	paths := r.described.Paths
	if item := cmp.Or(paths.Value(route+"/{key}"), paths.Value(route)); item != nil {
		return item.Operations()
	}
	return map[string]*openapi3.Operation{"GET": paths.Value("/v2/keys").Get}
}

// undescribedHeaders change the form of a response, or claim another method.
var undescribedHeaders = [][2]string{
	{"Accept", "text/plain"}, {"Accept", "text/event-stream"}, {"X-HTTP-Method-Override", "DELETE"},
}

// fill gives a call some headers and the body of an operation, and returns its query.
func (r routes) fill(d draft, c *httpCall, operation *openapi3.Operation) url.Values {
	parameters := slices.Clone(operation.Parameters)
	if d.oneIn(8) { // a parameter of reads, whatever the route and the method
		parameters = append(parameters, pick(d.dice, r.described.Paths.Value("/v2/keys").Get.Parameters...))
	}
	query := url.Values{}
	for _, ref := range parameters {
		switch p := ref.Value; {
		case p.In == openapi3.ParameterInHeader && d.oneIn(8):
			index := fmt.Sprint(d.number(d.index))
			c.header.Set(p.Name, pick(d.dice, "*", index, `"`+index+`"`))
		case p.In == openapi3.ParameterInQuery && includes(d, p.Schema.Value):
			addTo(query, p.Name, valueOf(d, p.Name, p.Schema.Value))
		}
	}
	if d.oneIn(3) {
		header := pick(d.dice, undescribedHeaders...)
		c.header.Set(header[0], header[1])
	}
	if body := operation.RequestBody; body != nil {
		fillBody(d, c, body.Value.Content)
	}
	return query
}

// includes decides whether a query has a parameter. Flags select what a request does, so all their
// combinations are equally likely.
func includes(d draft, schema *openapi3.Schema) bool {
	if schema.Type.Is(openapi3.TypeBoolean) {
		return d.oneIn(2)
	}
	return d.optional()
}

func fillBody(d draft, c *httpCall, content openapi3.Content) {
	switch {
	case content[formType] != nil:
		form := url.Values{}
		for name, value := range objectOf(d, content[formType].Schema.Value) {
			addTo(form, name, value)
		}
		c.header.Set("Content-Type", formType)
		c.body = form.Encode()
	case content[jsonType] != nil:
		d.rarity = 20 // each field suits only some methods of a transaction
		c.header.Set("Content-Type", jsonType)
		c.body = inJSON(objectOf(d, content[jsonType].Schema.Value))
	default:
		c.body = d.key()
	}
}

func inJSON(value any) string {
	text, _ := json.Marshal(value) // maps, slices, strings and numbers
	return string(text)
}

// addTo adds a parameter, and repeats it for each element of an array.
func addTo(values url.Values, name string, value any) {
	elements, isArray := value.([]any)
	if !isArray {
		elements = []any{value}
	}
	for _, element := range elements {
		values.Add(name, fmt.Sprint(element))
	}
}

// valueOf returns a valid value of a parameter or field. A string is a key unless its name says otherwise.
func valueOf(d draft, name string, schema *openapi3.Schema) any {
	switch {
	case name == "ttl":
		return longTTL
	case strings.HasPrefix(name, "find"):
		return "secret"
	case len(schema.Enum) > 0:
		return pick(d.dice, schema.Enum...)
	case schema.Type.Is(openapi3.TypeBoolean):
		return !d.oneIn(10)
	case schema.Type.Is(openapi3.TypeInteger):
		return d.number(d.index)
	case schema.Type.Is(openapi3.TypeObject):
		return objectOf(d, schema)
	case schema.Type.Is(openapi3.TypeArray):
		elements := make([]any, pick(d.dice, 1, 1, 2, 3))
		for i := range elements {
			elements[i] = valueOf(d, name, schema.Items.Value)
		}
		return elements
	}
	key := pick(d.dice, d.focus, d.key())
	return pick(d.dice, key, key, key, key, key+"/", d.focus+"/../.."+key)
}

func objectOf(d draft, schema *openapi3.Schema) map[string]any {
	object := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		if name == "key" || slices.Contains(schema.Required, name) || d.optional() {
			object[name] = valueOf(d, name, schema.Properties[name].Value)
		}
	}
	return object
}

// spell returns the path of a key in a URL, at times in an unusual form.
func spell(d draft, key string) string {
	if key == "" || !d.oneIn(4) {
		return key
	}
	i := d.IntN(len(key))
	escaped := fmt.Sprintf("%s%%%02X%s", key[:i], key[i], key[i+1:])
	detour := d.focus + pick(d.dice, "/..", "/%2E%2E", "%2F..", "/../..", "/.", "/") + key
	return pick(d.dice, key+"/", key+"/", key+"%2F", escaped, escaped, detour, detour)
}

// otherCall is a request on a route that is not for keys. Its body asks for more rights.
func otherCall(d draft, route string) httpCall {
	return httpCall{
		method: pick(d.dice, "GET", "GET", "PUT", "POST", "DELETE"),
		path:   route + pick(d.dice, "", "", "/ann", "/guest", pick(d.dice, shareable...)),
		query:  pick(d.dice, "", "keep=v2", "keep=v3", "dir="+d.key()),
		header: http.Header{"Content-Type": {jsonType}},
		body: pick(d.dice, "", `{"user":"ann","grant":["root"]}`,
			`{"role":"guest","grant":{"kv":{"read":["*"]}}}`),
	}
}
