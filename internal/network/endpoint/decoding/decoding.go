// Package decoding lets the caller of package client read a long answer piece by piece. As with
// net/http/httptrace, the function travels in the context of the request.
package decoding

import (
	"context"
	"encoding/json"
	"io"
)

// Func decodes the body of a successful answer. After a failure it may get that of another server.
type Func func(body io.Reader, into any) error

type key struct{}

// With returns a context whose answers f decodes.
func With(ctx context.Context, f Func) context.Context { return context.WithValue(ctx, key{}, f) }

// JSON decodes a body with the function of ctx, or else at once.
func JSON(ctx context.Context, body io.Reader, into any) error {
	if f, ok := ctx.Value(key{}).(Func); ok {
		return f(body, into)
	}
	return json.NewDecoder(body).Decode(into)
}
