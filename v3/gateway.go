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
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	election "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb/gw"
	lock "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"pando/internal/budget"
	"pando/internal/rpcmeter"
)

const (
	gatewayPath = "/v3/"
	betaPath    = "/v3beta/" // etcd 3.4 answers there, too
	// bodyTimeout is how long it may take to come.
	bodyTimeout = 30 * time.Second
)

// The packages of gRPC write to standard error what clients got wrong, at each request.
func init() { grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard)) }

// InJSON reports whether a path belongs to the Gateway.
func InJSON(path string) bool {
	return strings.HasPrefix(path, gatewayPath) || strings.HasPrefix(path, betaPath)
}

// Gateway answers requests in JSON.
func (s *Server) Gateway() http.Handler {
	mux := runtime.NewServeMux(
		runtime.WithMarshalerOption(runtime.MIMEWildcard, &asEtcd35{runtime.JSONPb{
			MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
			UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
		}}),
		runtime.WithRoutingErrorHandler(func(_ context.Context, _ *runtime.ServeMux, _ runtime.Marshaler, w http.ResponseWriter, _ *http.Request, code int) {
			http.Error(w, http.StatusText(code), code)
		}),
	)
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		gw.RegisterKVHandler, gw.RegisterWatchHandler, gw.RegisterLeaseHandler, gw.RegisterClusterHandler, gw.RegisterMaintenanceHandler,
		gw.RegisterAuthHandler, lock.RegisterLockHandler, election.RegisterElectionHandler,
	} {
		if err := register(s.life, mux, s.rpc.Inside()); err != nil {
			panic(err) // a route cannot be read
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		relay, r, err := s.rpc.Relay(w, r)
		if err != nil {
			refuseInJSON(w, err)
			return
		}
		defer relay.Close()
		body, err := readBody(relay, r, s.options.jsonBytes())
		var tooLong *http.MaxBytesError
		switch {
		case errors.As(err, &tooLong):
			http.Error(w, `{"error":"etcdserver: request is too large","code":3,"message":"etcdserver: request is too large"}`, http.StatusBadRequest)
			return
		case errors.Is(err, budget.ErrMemory):
			refuseInJSON(w, err)
			return
		case err != nil:
			panic(http.ErrAbortHandler) // it broke off, so nothing may be done
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		if rest, beta := strings.CutPrefix(r.URL.Path, betaPath); beta {
			r.URL.Path = gatewayPath + rest
		}
		mux.ServeHTTP(relay, r)
	})
}

// readBody reads the whole body before anything is done. What a stream is asked for stands in its body, too.
func readBody(w *rpcmeter.Relay, r *http.Request, most int64) ([]byte, error) {
	c := http.NewResponseController(w)
	if err := c.SetReadDeadline(time.Now().Add(bodyTimeout)); err != nil {
		return nil, err
	}
	body, err := w.ReadAll(http.MaxBytesReader(w.Unwrap(), r.Body, most))
	if err != nil {
		return nil, err // the deadline stays: net/http reads on before it answers
	}
	// The decoder copies the text twice, and makes a message of each object.
	decoded := 3*len(body) + partOverhead*bytes.Count(body, []byte("{"))
	return body, errors.Join(w.Take(int64(decoded)), c.SetReadDeadline(time.Time{}))
}

// refuseInJSON answers as the gateway does for the status ResourceExhausted.
func refuseInJSON(w http.ResponseWriter, why error) {
	text, _ := new(asEtcd35).Marshal(status.New(codes.ResourceExhausted, why.Error()).Proto()) // two strings
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusTooManyRequests)
	_, _ = w.Write(text) // the client may have gone
}

// failure is a gRPC status as a message.
type failure interface {
	proto.Message
	GetCode() int32
	GetMessage() string
}

// asEtcd35 writes errors as etcd 3.5 does, which clients look for: those of 3.6 have another form.
type asEtcd35 struct{ runtime.JSONPb }

// Marshal implements runtime.Marshaler.
func (m *asEtcd35) Marshal(v any) ([]byte, error) {
	switch v := v.(type) {
	case failure:
		return json.Marshal(struct {
			Error   string `json:"error"`
			Code    int32  `json:"code"`
			Message string `json:"message"`
		}{v.GetMessage(), v.GetCode(), v.GetMessage()})
	case map[string]proto.Message: // a message of a stream: its result, or its error
		if failed, ok := v["error"].(failure); ok {
			return json.Marshal(map[string]streamError{"error": newStreamError(failed)})
		}
	}
	text, err := m.JSONPb.Marshal(v)
	if err != nil {
		return nil, err
	}
	var tight bytes.Buffer // protojson puts blanks in, here and there
	err = json.Compact(&tight, text)
	return tight.Bytes(), err
}

type streamError struct {
	Code       int32  `json:"grpc_code"`
	HTTPCode   int    `json:"http_code"`
	Message    string `json:"message"`
	HTTPStatus string `json:"http_status"`
}

func newStreamError(f failure) streamError {
	code := runtime.HTTPStatusFromCode(codes.Code(f.GetCode()))
	return streamError{f.GetCode(), code, f.GetMessage(), http.StatusText(code)}
}
