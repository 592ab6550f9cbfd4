package grpcserver

import (
	"bytes"
	"compress/gzip"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"pando/internal/security/budget"
)

// gzipStart is the first byte of gzip. No protobuf begins with it: it has the wire type 7.
const gzipStart = 0x1f

// stillPacked makes gRPC accept gzip. It leaves the inflating to the call, which can pay for it.
type stillPacked struct{}

// Type implements grpc.Decompressor, as Do does.
func (stillPacked) Type() string { return "gzip" }

func (stillPacked) Do(r io.Reader) ([]byte, error) {
	packed, err := io.ReadAll(r)
	if len(packed) > 0 && packed[0] != gzipStart {
		return nil, gzip.ErrHeader
	}
	return packed, err
}

func isPacked(data mem.BufferSlice) bool {
	return len(data) == 1 && data[0].Len() > 0 && data[0].ReadOnlyData()[0] == gzipStart
}

// decodePacked is decode for a request in gzip.
func (c *Call) decodePacked(packed []byte) error {
	hold := budget.Hold{Account: c.request.Account}
	defer hold.Close()
	var text []byte
	if text, c.refusal = inflate(packed, c.options.MessageBytes, &hold); c.refusal != nil {
		return nil
	}
	return c.decode(mem.BufferSlice{mem.SliceBuffer(text)})
}

// inflate charges the text as it grows. The error is a status.
func inflate(packed []byte, maxBytes int, hold *budget.Hold) (text []byte, err error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	for err == nil && len(text) <= maxBytes {
		if len(text) == cap(text) {
			room := min(2*len(text)+small, maxBytes+1)
			if err := hold.Take(int64(room - len(text))); err != nil {
				return nil, asStatus(err)
			}
			text = append(make([]byte, 0, room), text...)
		}
		var n int
		n, err = r.Read(text[len(text):cap(text)])
		text = text[:len(text)+n]
	}
	switch {
	case len(text) > maxBytes:
		return nil, status.Errorf(codes.ResourceExhausted, "the request has more than %d bytes once it is inflated", maxBytes)
	case err != io.EOF:
		return nil, status.Errorf(codes.Internal, "cannot inflate the request: %v", err)
	}
	return text, nil
}
