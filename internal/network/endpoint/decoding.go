package endpoint

import (
	"context"
	"encoding/json"
	"io"
)

// This file lets the caller of package client read a long answer piece by piece. As with
// net/http/httptrace, the function travels in the context of the request.

// Decoder decodes the body of a successful answer. After a failure it may get that of another server.
type Decoder func(body io.Reader, into any) error

type decoderKey struct{}

// WithDecoder returns a context whose answers f decodes.
func WithDecoder(ctx context.Context, f Decoder) context.Context {
	return context.WithValue(ctx, decoderKey{}, f)
}

// DecodeJSON decodes a body with the function of ctx, or else at once.
func DecodeJSON(ctx context.Context, body io.Reader, into any) error {
	if f, ok := ctx.Value(decoderKey{}).(Decoder); ok {
		return f(body, into)
	}
	return json.NewDecoder(body).Decode(into)
}
