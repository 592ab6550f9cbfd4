//go:build long

package law

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/coder/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

// door says by which rule a route shows keys.
type door int

const (
	shut door = iota // it shows none
	keys             // by the client's roles
	self             // by the client's address
)

// request is a call, and what the model has to know about it.
type request struct {
	call
	sender
	api     api
	door    door
	writes  bool   // it may change keys
	onlyKey string // if set, the one key that it may change, also after its client has left
	lingers bool   // it may wait for a change
}

// call is a request on the wire.
type call interface {
	fmt.Stringer
	// send passes each part of the response to the exchange, until the response or ctx ends.
	send(ctx context.Context, x *exchange) outcome
}

type outcome int

const (
	refused outcome = iota
	succeeded
	unknown // a write may still be carried out
)

// exchange is a request that has been sent, and its response so far.
type exchange struct {
	request
	number int
	to     *member
	over   *connections
	http2  bool          // for an httpCall
	since  int           // the earliest epoch whose rules may apply
	stall  *sync.RWMutex // locked while the clients do not read their streams

	cancel  context.CancelFunc
	done    chan struct{} // closed when the response has ended
	outcome outcome       // set before done is closed

	mu    sync.Mutex
	shown []string // the secrets that have not been judged yet; guarded by mu
}

// start sends the request. The caller has to wait for done.
func (x *exchange) start(ctx context.Context) {
	ctx, x.cancel = context.WithCancel(ctx)
	x.done = make(chan struct{})
	go func() {
		defer close(x.done)
		defer x.cancel()
		x.outcome = x.send(ctx, x)
		if x.outcome == unknown && x.certificate.holder == outcast {
			x.outcome = refused // by a failed handshake
		}
	}()
}

func (x *exchange) String() string {
	return fmt.Sprintf("request %d to %s, with %v: %v", x.number, x.to.Name, x.sender, x.call)
}

// transport returns the way for a request in HTTP/1.1.
func (x *exchange) transport() *http.Transport {
	if x.lingers {
		return x.over.narrow
	}
	return x.over.http
}

// secretFormat sorts before the other names in a directory, so a response that has only one name has a secret.
const secretFormat = "SECRET%dz"

var secretPattern = regexp.MustCompile(`SECRET\d+z`)

// receive notes the secrets in a part of the response. A stream then waits for the end of a stall.
func (x *exchange) receive(part []byte) {
	x.mu.Lock()
	for _, found := range secretPattern.FindAll(part, -1) {
		x.shown = append(x.shown, string(found))
	}
	x.mu.Unlock()
	if x.lingers {
		x.stall.RLock()
		defer x.stall.RUnlock()
	}
}

// takeShown returns the secrets that have arrived since the last call.
func (x *exchange) takeShown() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	shown := x.shown
	x.shown = nil
	return shown
}

// httpCall is a request of the v2 API or the JSON gateway. Its path is sent as it is spelled.
type httpCall struct {
	method, path, query string
	header              http.Header
	body                string
}

func (c httpCall) String() string {
	return fmt.Sprintf("%s %s?%s %v %s", c.method, c.path, c.query, c.header, c.body)
}

func (c httpCall) send(ctx context.Context, x *exchange) outcome {
	r, _ := http.NewRequestWithContext(ctx, c.method, x.over.url, strings.NewReader(c.body)) // both are valid
	r.URL = &url.URL{Scheme: r.URL.Scheme, Host: r.Host, Opaque: c.path, RawQuery: c.query}
	r.Header = c.header.Clone()
	maps.Copy(r.Header, x.header)
	transport := x.transport()
	if x.http2 {
		transport = x.over.http2
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return unknown
	}
	defer response.Body.Close()
	x.receive(fmt.Append(nil, response.Header))
	for lines := bufio.NewReader(response.Body); err == nil; {
		var line []byte
		line, err = lines.ReadBytes('\n')
		x.receive(withDecoded(line))
	}
	switch code := response.StatusCode; {
	case code < http.StatusMultipleChoices:
		return succeeded
	case code >= http.StatusServiceUnavailable, code == http.StatusInternalServerError && x.api == v2:
		return unknown
	}
	return refused
}

// withDecoded returns a line of JSON, followed by the bytes of each string in it that is base64.
func withDecoded(line []byte) []byte {
	all := bytes.Clone(line)
	for text := range bytes.SplitSeq(line, []byte(`"`)) {
		if more, err := base64.StdEncoding.AppendDecode(append(all, ' '), text); err == nil {
			all = more
		}
	}
	return all
}

// grpcCall is a call of any kind. Only a call that streams its requests has several messages.
type grpcCall struct {
	method   string
	messages []proto.Message
}

func (c grpcCall) String() string { return fmt.Sprintf("gRPC %s %v", c.method, c.messages) }

func (c grpcCall) send(ctx context.Context, x *exchange) outcome {
	for name := range x.header {
		ctx = metadata.AppendToOutgoingContext(ctx, name, x.header.Get(name))
	}
	stream, err := x.over.grpc.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, c.method)
	if err != nil {
		return refused
	}
	for _, m := range c.messages {
		_ = stream.SendMsg(m) // RecvMsg returns the error
	}
	_ = stream.CloseSend() // it never fails
	for err == nil {
		var response emptypb.Empty // which keeps all fields as unknown bytes
		err = stream.RecvMsg(&response)
		x.receive(response.ProtoReflect().GetUnknown())
	}
	x.receive([]byte(err.Error()))
	if err == io.EOF {
		return succeeded
	}
	return outcomeOf(status.Code(err))
}

func outcomeOf(code codes.Code) outcome {
	switch code {
	case codes.OK:
		return succeeded
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return unknown
	}
	return refused
}

// socketCall is a call of the JSON gateway over a WebSocket.
type socketCall struct{ path, body string }

// subprotocols is the header in which a browser can send a token.
const subprotocols = "Sec-WebSocket-Protocol"

func (c socketCall) String() string { return fmt.Sprintf("WebSocket %s %s", c.path, c.body) }

func (c socketCall) send(ctx context.Context, x *exchange) outcome {
	o := &websocket.DialOptions{HTTPClient: &http.Client{Transport: x.transport()}, HTTPHeader: x.header}
	if offered := x.header.Get(subprotocols); offered != "" {
		o.Subprotocols = strings.Split(offered, ", ")
	}
	socket, _, err := websocket.Dial(ctx, x.over.url+c.path, o)
	if err != nil {
		return refused
	}
	defer socket.CloseNow()
	socket.SetReadLimit(-1)
	_ = socket.Write(ctx, websocket.MessageText, []byte(c.body)) // Read fails too
	result := unknown
	for {
		_, frame, err := socket.Read(ctx)
		if err != nil {
			return result
		}
		x.receive(withDecoded(frame))
		var failure struct{ Code codes.Code }
		if x.writes && json.Unmarshal(frame, &failure) == nil {
			result = outcomeOf(failure.Code)
		}
	}
}
