package parse_test

import (
	"maps"
	"slices"
	"testing"

	"pando/httpapi/internal/parse"
	"pando/test/harness/apitest"
)

func TestOpenAPIHasEveryParameter(t *testing.T) {
	api := apitest.LoadOpenAPI(t)
	onKeys := func(names []string) []string { // only transactions take prevTag
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "prevTag" })
	}
	ofReads := api.Inputs("GET /v2/keys") // package keysapi compares these
	api.Expect("GET,HEAD,PUT,POST,DELETE /v2/keys/{key}", append(onKeys(parse.ParamNames[:]), ofReads...))
	api.Expect("PUT /v2/keys/{key}", parse.OpFields["PUT"])
	api.Expect("POST /v2/keys/{key}", parse.OpFields["POST"])
	api.Expect("DELETE /v2/keys/{key}", onKeys(parse.OpFields["DELETE"]))
	fields := api.Components.Schemas["Operation"].Value.Properties
	api.Compare("an operation of a transaction", slices.Collect(maps.Keys(fields)), parse.KnownFields)
}
