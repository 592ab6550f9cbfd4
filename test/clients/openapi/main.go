// This program sets, compares and watches a nested key with the client that oapi-codegen generates.
// Its argument is the server's URL.
package main

import (
	"context"
	"log"
	"os"
	"strings"

	_ "github.com/oapi-codegen/runtime" // keeps the generated code's dependency in go.mod
)

const key = "generated/app/db host?"

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func expect(step string, ok bool, body []byte) {
	if !ok {
		log.Fatalf("%s: unexpected response %s", step, body)
	}
}

func main() {
	ctx := context.Background()
	c := must(NewClientWithResponses(os.Args[1]))
	set := func(value string, conditions SetKeyParams) *SetKeyResponse {
		return must(c.SetKeyWithFormdataBodyWithResponse(ctx, key, &conditions, SetKeyFormdataRequestBody{Value: &value}))
	}

	created := set("a&b", SetKeyParams{})
	expect("set", created.JSON201 != nil && *created.JSON201.Node.Key == "/"+key, created.Body)

	// GetKey returns with the response's headers, when the watch has begun.
	watch := must(c.GetKey(ctx, "generated/app", &GetKeyParams{Wait: new(true), Recursive: new(true)}))

	refused := set("lost", SetKeyParams{PrevValue: new("other")})
	expect("a failing comparison", refused.JSON412 != nil && refused.JSON412.ErrorCode == 101, refused.Body)
	swapped := set("c", SetKeyParams{PrevValue: new("a&b"), PrevIndex: created.JSON201.Node.ModifiedIndex})
	expect("compare and swap", swapped.JSON200 != nil && swapped.JSON200.Action == "compareAndSwap", swapped.Body)

	event := must(ParseGetKeyResponse(watch))
	expect("watch", event.JSON200 != nil && *event.JSON200.Node.Value == "c", event.Body)

	raw := must(c.SetValueWithBodyWithResponse(ctx, key, nil, "application/octet-stream", strings.NewReader("d")))
	expect("set a raw value", raw.JSON200 != nil, raw.Body)
	deletion := Operation{Method: "DELETE", Key: new(key), PrevValue: new("d")}
	txn := must(c.TransactWithResponse(ctx, nil, Transaction{Ops: []Operation{deletion}}))
	expect("transaction", txn.JSON200 != nil && len(txn.JSON200.Results) == 1, txn.Body)
}
