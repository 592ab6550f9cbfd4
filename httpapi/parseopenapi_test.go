package httpapi

import (
	"maps"
	"slices"
	"testing"
)

func TestOpenAPIHasEveryParameter(t *testing.T) {
	api := LoadOpenAPI(t)
	onKeys := func(names []string) []string { // only transactions take prevTag
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "prevTag" })
	}
	ofReads := api.Inputs("GET /v2/keys") // package keysapi compares these
	api.Expect("GET,HEAD,PUT,POST,DELETE /v2/keys/{key}", append(onKeys(paramNames[:]), ofReads...))
	api.Expect("PUT /v2/keys/{key}", opFields["PUT"])
	api.Expect("POST /v2/keys/{key}", opFields["POST"])
	api.Expect("DELETE /v2/keys/{key}", onKeys(opFields["DELETE"]))
	fields := api.Components.Schemas["Operation"].Value.Properties
	api.Compare("an operation of a transaction", slices.Collect(maps.Keys(fields)), knownFields)
}
