package v3

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	election "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb/gw"
	lock "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"pando/httpapi/framing"
	"pando/internal/api/grpcserver"
	"pando/internal/network/endpoint"
	"pando/internal/security/access"
	"pando/internal/security/budget"
)

// bodyTimeout is how long the body of a request may take to arrive.
const bodyTimeout = 30 * time.Second

// The packages of gRPC write to standard error what clients got wrong, at each request.
func init() { grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard)) }

// InJSON reports whether a path belongs to the Gateway.
func InJSON(path string) bool {
	return strings.HasPrefix(endpoint.CanonicalV3Path(path), endpoint.V3Prefix)
}

// streams are the paths of the calls with many answers. For those with many requests, too, the
// function returns an empty request.
var streams = map[string]func() proto.Message{
	"/v3/watch":                func() proto.Message { return new(pb.WatchRequest) },
	"/v3/lease/keepalive":      func() proto.Message { return new(pb.LeaseKeepAliveRequest) },
	"/v3/election/observe":     nil,
	"/v3/maintenance/snapshot": nil,
}

// gateway turns requests in JSON into calls on the inner connection.
type gateway struct {
	*core
	rpc     *grpcserver.Server
	mux     *runtime.ServeMux
	sockets *openSockets
}

// Gateway answers requests in JSON, also over WebSocket. Its caller keeps pages of other sites away.
func (s *Server) Gateway() http.Handler {
	g := &gateway{core: s.core, rpc: s.rpc, sockets: s.sockets, mux: runtime.NewServeMux(
		runtime.WithLegacyHeaderMatching(),      // Grpc-Metadata-Token and the like
		runtime.WithDisableHTTPMethodOverride(), // an override would consume the body as a form
		runtime.WithMetadata(keepUnprintable),
		runtime.WithMetadata(noteMachine),
		runtime.WithMetadata(s.callers.passOnJSON),
		runtime.WithMarshalerOption(runtime.MIMEWildcard, &asEtcd35{runtime.JSONPb{
			MarshalOptions: protojson.MarshalOptions{UseProtoNames: true},
		}}),
		runtime.WithErrorHandler(func(ctx context.Context, mux *runtime.ServeMux, m runtime.Marshaler, w http.ResponseWriter, r *http.Request, err error) {
			if isRefusal(err) {
				s.options.Guard.ExplainRefusal(s.log, access.V3, r)
			}
			r.Header.Del("TE") // Perl's Net::Etcd asks for trailers, but dies when it gets one
			runtime.DefaultHTTPErrorHandler(ctx, mux, m, w, r, err)
		}),
		runtime.WithStreamErrorHandler(streamStatus),
		runtime.WithRoutingErrorHandler(func(_ context.Context, _ *runtime.ServeMux, _ runtime.Marshaler, w http.ResponseWriter, _ *http.Request, code int) {
			http.Error(w, http.StatusText(code), code)
		}),
	)}
	s.observer.traceGateway(g.mux)
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		gw.RegisterKVHandler, gw.RegisterWatchHandler, gw.RegisterLeaseHandler, gw.RegisterClusterHandler, gw.RegisterMaintenanceHandler,
		gw.RegisterAuthHandler, lock.RegisterLockHandler, election.RegisterElectionHandler,
	} {
		if err := register(s.life, g.mux, s.rpc.Inside()); err != nil {
			panic(err) // a route cannot be read
		}
	}
	return g
}

// ServeHTTP implements http.Handler.
func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r.URL.Path = endpoint.CanonicalV3Path(r.URL.Path)
	dropZeroTimeout(r.Header)
	if isWebSocket(r) {
		g.serveWebSocket(w, r)
		return
	}
	relay, r, err := g.rpc.Relay(w, r)
	if err != nil {
		refuseInJSON(w, exhausted(err))
		return
	}
	defer relay.Close()
	body, err := readBody(relay, r, g.options.jsonBytes())
	var tooLong *http.MaxBytesError
	switch {
	case errors.As(err, &tooLong):
		http.Error(w, `{"error":"etcdserver: request is too large","code":3,"message":"etcdserver: request is too large"}`, http.StatusBadRequest)
		return
	case errors.Is(err, budget.ErrMemory):
		refuseInJSON(w, exhausted(err))
		return
	case err != nil:
		panic(http.ErrAbortHandler) // it broke off, so nothing may be done
	}
	if err := checkStream(streams[r.URL.Path], body); err != nil {
		refuseInJSON(w, unreadable(err))
		return
	}
	if _, stream := streams[r.URL.Path]; stream {
		framing.Unbuffered(w.Header())
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	g.mux.ServeHTTP(relay, r)
}

// checkStream reads all requests of a stream before it begins. At one that cannot be read, the
// generated handlers would only stop reading, and tell nobody.
func checkStream(newRequest func() proto.Message, body []byte) error {
	if newRequest == nil {
		return nil
	}
	for requests := newJSONDecoder(bytes.NewReader(body)); ; {
		if err := requests.Decode(newRequest()); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// readBody reads the whole body before anything is done. What a stream is asked for stands in its body, too.
func readBody(w *grpcserver.Relay, r *http.Request, most int64) ([]byte, error) {
	c := http.NewResponseController(w)
	if err := c.SetReadDeadline(time.Now().Add(bodyTimeout)); err != nil {
		return nil, err
	}
	body, err := w.ReadAll(http.MaxBytesReader(w.Unwrap(), r.Body, most))
	if err != nil {
		return nil, err // the deadline stays: net/http reads on before it answers
	}
	return body, errors.Join(w.Take(decodedSize(body)), c.SetReadDeadline(time.Time{}))
}

// decodedSize is the memory that decoding takes: it copies the text twice, and makes a message of each object.
func decodedSize(text []byte) int64 {
	return int64(3*len(text) + partOverhead*bytes.Count(text, []byte("{")))
}

func exhausted(why error) error  { return status.Error(codes.ResourceExhausted, why.Error()) }
func unreadable(why error) error { return status.Error(codes.InvalidArgument, why.Error()) }

// refuseInJSON answers as the gateway does for a status.
func refuseInJSON(w http.ResponseWriter, why error) {
	text, _ := new(asEtcd35).Marshal(status.Convert(why).Proto()) // two strings
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(runtime.HTTPStatusFromCode(status.Code(why)))
	_, _ = w.Write(text) // the client may have gone
}

// failure is a gRPC status as a message.
type failure interface {
	proto.Message
	GetCode() int32
	GetMessage() string
}

// asEtcd35 reads requests and writes errors as etcd 3.5 does, which clients look for: those of 3.6 have another form.
type asEtcd35 struct{ runtime.JSONPb }

// Marshal implements runtime.Marshaler. A message of a stream, which comes in a map, gets its
// newline here. The gateway would write a delimiter by itself, and that can become another chunk.
func (m *asEtcd35) Marshal(v any) ([]byte, error) {
	text, err := m.encode(v)
	if _, unary := v.(proto.Message); !unary {
		text = append(text, '\n')
	}
	return text, err
}

// Delimiter implements runtime.Delimited.
func (m *asEtcd35) Delimiter() []byte { return nil }

func (m *asEtcd35) encode(v any) ([]byte, error) {
	switch v := v.(type) {
	case failure:
		return json.Marshal(struct {
			Error   string `json:"error"`
			Code    int32  `json:"code"`
			Message string `json:"message"`
		}{v.GetMessage(), v.GetCode(), v.GetMessage()})
	case map[string]proto.Message: // a message of a stream: its result, or its error
		if failed, ok := v["error"].(failure); ok {
			return streamFailure(failed), nil
		}
	}
	text, err := m.JSONPb.Marshal(v)
	if err != nil {
		return nil, err
	}
	var tight bytes.Buffer // protojson puts blanks in, here and there
	tight.Grow(len(text) + len("\n"))
	err = json.Compact(&tight, text)
	return tight.Bytes(), err
}

// NewDecoder implements runtime.Marshaler.
func (m *asEtcd35) NewDecoder(body io.Reader) runtime.Decoder {
	if messages, ok := body.(*socket); ok {
		return messages
	}
	return newJSONDecoder(body)
}

// streamFailure is the message that ends a stream with an error.
func streamFailure(f failure) []byte {
	type streamError struct {
		Code       int32  `json:"grpc_code"`
		HTTPCode   int    `json:"http_code"`
		Message    string `json:"message"`
		HTTPStatus string `json:"http_status"`
	}
	code := runtime.HTTPStatusFromCode(codes.Code(f.GetCode()))
	failed := streamError{f.GetCode(), code, f.GetMessage(), http.StatusText(code)}
	text, _ := json.Marshal(map[string]streamError{"error": failed}) // numbers and strings
	return text
}
