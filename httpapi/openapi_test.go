package httpapi

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"pando/test/harness/must"
)

// namesIn returns the names that a pattern finds in a source file, for code that has no list of them.
func namesIn(t *testing.T, file, pattern string) (names []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(must.Read(t, file), -1) {
		names = append(names, string(match[1]))
	}
	return names
}

// describedInputs returns the names in an operation's query and form.
func describedInputs(operation *openapi3.Operation) (names []string) {
	for _, p := range operation.Parameters {
		if p.Value.In == openapi3.ParameterInQuery {
			names = append(names, p.Value.Name)
		}
	}
	if body := operation.RequestBody; body != nil && body.Value.Content[formType] != nil {
		names = slices.AppendSeq(names, maps.Keys(body.Value.Content[formType].Schema.Value.Properties))
	}
	return names
}

func TestOpenAPIHasEveryRouteAndParameter(t *testing.T) {
	api, err := openapi3.NewLoader().LoadFromData(openAPI())
	must.Succeed(t, err)
	compare := func(what string, described, served []string) {
		described = slices.Compact(slices.Sorted(slices.Values(described)))
		served = slices.Compact(slices.Sorted(slices.Values(served)))
		if !slices.Equal(described, served) {
			t.Errorf("%s: docs/openapi.yaml has %q, but the server has %q", what, described, served)
		}
	}
	onKeys := func(names []string) []string { // only transactions take prevTag
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "prevTag" })
	}
	const fromQuery = `query(?:\[|\.Get\(|\.Has\()"(\w+)"`
	var additions []string
	for _, p := range addedParameters {
		additions = append(additions, p.name)
	}
	for route, served := range map[string][]string{
		"GET,HEAD,PUT,POST,DELETE /v2/keys/{key}": append(onKeys(paramNames[:]), additions...),

		"PUT /v2/keys/{key}":          opFields["PUT"],
		"POST /v2/keys/{key}":         opFields["POST"],
		"DELETE /v2/keys/{key}":       onKeys(opFields["DELETE"]),
		"GET /v2/keys":                append([]string{"recursive", "sorted", "quorum", "wait", "waitIndex", "stream"}, additions...),
		"GET,HEAD /v2/raw/{key}":      rawReadParameters,
		"PUT /v2/raw/{key}":           rawWriteParameters,
		"DELETE /v2/raw/{key}":        rawDeleteParameters,
		"POST /v2/txn":                {"encoding"},
		"GET,POST /v2/members":        nil,
		"GET /v2/members/leader":      nil,
		"PUT,DELETE /v2/members/{id}": nil,
		"GET /health":                 namesIn(t, "status.go", fromQuery),
		"GET /livez":                  namesIn(t, "probes.go", fromQuery),
		"GET /readyz":                 namesIn(t, "probes.go", fromQuery),
	} {
		methods, path, _ := strings.Cut(route, " ")
		var described []string
		for method := range strings.SplitSeq(methods, ",") {
			item := api.Paths.Value(path)
			if item == nil || item.GetOperation(method) == nil {
				t.Fatalf("docs/openapi.yaml lacks %s %s", method, path)
			}
			described = append(described, describedInputs(item.GetOperation(method))...)
		}
		compare(route, described, served)
	}
	fields := api.Components.Schemas["Operation"].Value.Properties
	compare("an operation of a transaction", slices.Collect(maps.Keys(fields)), knownFields)
	for _, path := range []string{"/v2/keys/{key}", "/v2/raw/{key}"} {
		allowed := newRig(t, Options{}).do("PATCH", path, "").Header().Get("Allow")
		compare("the methods of "+path, slices.Collect(maps.Keys(api.Paths.Value(path).Operations())), strings.Split(allowed, ","))
	}
}
