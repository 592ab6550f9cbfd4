package apitest

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"pando/httpapi"
	"pando/test/harness/must"
)

// OpenAPI is the description that a client port serves.
type OpenAPI struct {
	*openapi3.T
	t *testing.T
}

// LoadOpenAPI gets the description from a new Rig.
func LoadOpenAPI(t *testing.T) OpenAPI {
	api, err := openapi3.NewLoader().LoadFromData(NewRig(t, httpapi.Options{}).Request("GET", "/openapi.yaml", "").Body.Bytes())
	must.Succeed(t, err)
	return OpenAPI{api, t}
}

// Compare fails the test unless two lists have the same names.
func (api OpenAPI) Compare(what string, described, served []string) {
	described = slices.Compact(slices.Sorted(slices.Values(described)))
	served = slices.Compact(slices.Sorted(slices.Values(served)))
	if !slices.Equal(described, served) {
		api.t.Errorf("%s: docs/openapi.yaml has %q, but the server has %q", what, described, served)
	}
}

// Expect fails the test unless a route is described with exactly these parameters.
func (api OpenAPI) Expect(route string, served []string) {
	api.Compare(route, api.Inputs(route), served)
}

// Inputs returns the described parameters of a route such as "GET,HEAD /v2/raw/{key}".
func (api OpenAPI) Inputs(route string) (names []string) {
	methods, path, _ := strings.Cut(route, " ")
	for method := range strings.SplitSeq(methods, ",") {
		item := api.Paths.Value(path)
		if item == nil || item.GetOperation(method) == nil {
			api.t.Fatalf("docs/openapi.yaml lacks %s %s", method, path)
		}
		names = append(names, describedInputs(item.GetOperation(method))...)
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
