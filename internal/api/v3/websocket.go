package v3

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/api/grpcserver"
	"pando/internal/security/budget"
	"pando/internal/wait"
)

// closePatience is how long a client has to read the end of its call, and to answer the close.
const closePatience = time.Second

// isWebSocket reports whether a request asks to become one.
func isWebSocket(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

// serveWebSocket makes one call of a WebSocket: the client's messages are its requests, and each
// answer is one frame of text. The goroutine of the handler writes, and a second one reads.
func (g *gateway) serveWebSocket(w http.ResponseWriter, r *http.Request) {
	if !g.sockets.TryRLock() {
		refuseInJSON(w, errStopped)
		return
	}
	defer g.sockets.RUnlock()
	_, stream := streams[r.URL.Path]
	if !stream && r.Header["X-Forwarded-For"] != nil {
		// A read-only proxy of 1.0 lets any GET through, so this would be a way to write.
		refuseInJSON(w, status.Error(codes.InvalidArgument, "through a proxy only streams use WebSocket; send this request with POST"))
		return
	}
	ctx, end := context.WithCancelCause(r.Context())
	defer end(nil)
	life := g.sockets.life
	if stream {
		life = g.life
	}
	defer context.AfterFunc(life, func() { end(errStopped) })()
	s := &socket{ctx: ctx, end: end, header: http.Header{}, requests: make(chan socketMessage)}
	relay, call, err := g.rpc.Relay(s, r.Clone(ctx))
	if err != nil {
		refuseInJSON(w, exhausted(err))
		return
	}
	defer relay.Close()
	token, protocol := socketToken(r)
	if token != "" {
		call.Header.Set("Authorization", token)
	}
	taken := &hijacked{ResponseWriter: w}
	// The caller of Gateway checks the origin, as for every request.
	s.conn, err = websocket.Accept(taken, r, &websocket.AcceptOptions{InsecureSkipVerify: true, Subprotocols: protocol})
	if err != nil {
		return // Accept has answered
	}
	s.conn.SetReadLimit(-1) // see socket.readMessage
	s.relay, s.limit, s.duplex = relay, g.options.jsonBytes(), streams[r.URL.Path] != nil
	call.Method, call.Body = http.MethodPost, s

	var helpers sync.WaitGroup
	closed := make(chan struct{})
	helpers.Go(s.read)
	helpers.Go(func() { taken.cutIfLate(ctx, closed) })
	g.mux.ServeHTTP(relay, call)
	if life.Err() != nil { // the call may have noticed it first
		end(errStopped)
	}
	s.finish()
	close(closed)
	helpers.Wait()
}

// socketToken finds a token where etcd looks for it, because a browser cannot set the header
// Authorization. protocol is what the client expects to hear back.
func socketToken(r *http.Request) (token string, protocol []string) {
	first, second, two := strings.Cut(strings.Join(r.Header.Values("Sec-WebSocket-Protocol"), ","), ",")
	switch first = strings.TrimSpace(first); {
	case first == "Bearer":
		token, protocol = strings.TrimSpace(second), []string{first}
	case !two && strings.Contains(first, "."): // both kinds of token have a dot
		token, protocol = first, []string{first}
	}
	if given := r.Header.Get("Authorization"); given != "" {
		return given, protocol
	}
	// A browser sends the cookie for the pages of any site, which --cors=* lets in.
	origin, err := url.Parse(r.Header.Get("Origin"))
	own := r.Header["Origin"] == nil || err == nil && origin.Host == r.Host
	if cookie, err := r.Cookie("token"); err == nil && own && token == "" {
		token = cookie.Value
	}
	return token, protocol
}

// hijacked remembers the connection that the library takes over.
type hijacked struct {
	http.ResponseWriter
	conn net.Conn // below TLS, whose Close would wait for the client
}

// Hijack implements http.Hijacker.
func (h *hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	h.conn = c
	if secured, ok := c.(*tls.Conn); ok {
		h.conn = secured.NetConn()
	}
	return c, buffers, err
}

// cutIfLate closes the connection if it is still open a while after its call has ended.
func (h *hijacked) cutIfLate(call context.Context, closed <-chan struct{}) {
	<-call.Done()
	select {
	case <-closed:
	case <-time.After(closePatience):
		_ = h.conn.Close() // it may be closed already
	}
}

// socket is a WebSocket as the gateway sees it: the body of a request, and a response writer.
type socket struct {
	conn   *websocket.Conn
	relay  *grpcserver.Relay
	limit  int64 // of a message, in bytes
	duplex bool  // the call takes more than one request
	ctx    context.Context
	end    context.CancelCauseFunc // the client is told a cause that is a gRPC status

	requests chan socketMessage // from read to Decode; never closed
	current  socketMessage      // belongs to Decode

	header http.Header // is not sent
	answer []byte      // written, and not flushed yet
}

// socketMessage is one that a client has sent. It may have several requests in it.
type socketMessage struct {
	jsonDecoder
	release func() // returns its memory; the end of the connection does, too
}

// read hands the client's messages to Decode until the connection or the call ends. It goes on
// after the only request of a call, to answer pings and to notice when the client leaves.
func (s *socket) read() {
	for wanted := true; ; wanted = s.duplex {
		m, err := s.readMessage()
		if err != nil {
			s.end(err)
			return
		}
		if !wanted {
			m.release()
			continue
		}
		if !wait.Send(s.ctx, s.requests, m) {
			return
		}
	}
}

// readMessage waits for the next message. Its rest has to follow its beginning within bodyTimeout.
func (s *socket) readMessage() (socketMessage, error) {
	// The library closes the connection when this context ends, so the call's own would not do.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	_, from, err := s.conn.Reader(ctx)
	if err != nil {
		return socketMessage{}, err
	}
	defer time.AfterFunc(bodyTimeout, cancel).Stop()
	text, release, err := s.relay.ReadMessage(http.MaxBytesReader(nil, io.NopCloser(from), s.limit), decodedSize)
	if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong {
		err = rpctypes.ErrGRPCRequestTooLarge
	} else if errors.Is(err, budget.ErrMemory) {
		err = exhausted(err)
	}
	return socketMessage{newJSONDecoder(bytes.NewReader(text)), release}, err
}

// Decode implements runtime.Decoder. It waits for the next request.
func (s *socket) Decode(request any) error {
	for {
		if s.current.release == nil {
			select {
			case s.current = <-s.requests:
			case <-s.ctx.Done():
				return s.ctx.Err()
			}
		}
		switch err := s.current.Decode(request); {
		case err == nil || !s.duplex:
			return err
		case err != io.EOF:
			s.end(unreadable(err)) // the gateway would only stop reading
			return err
		}
		s.current.release()
		s.current = socketMessage{}
	}
}

// Read implements io.ReadCloser, as Close does. The gateway gets its requests from Decode.
func (s *socket) Read([]byte) (int, error) { return 0, io.EOF }
func (s *socket) Close() error             { return nil }

// Header implements http.ResponseWriter, as WriteHeader and Write do.
func (s *socket) Header() http.Header { return s.header }
func (s *socket) WriteHeader(int)     {}
func (s *socket) Write(p []byte) (int, error) {
	s.answer = append(s.answer, p...)
	return len(p), nil
}

// Flush implements http.Flusher. It sends what was written as one frame.
func (s *socket) Flush() {
	text := bytes.TrimSuffix(s.answer, []byte("\n"))
	if s.answer = nil; len(text) == 0 {
		return
	}
	if err := s.conn.Write(context.Background(), websocket.MessageText, text); err != nil {
		s.end(err)
	}
}

// finish sends the last answer, or why the call was ended, and closes the connection.
func (s *socket) finish() {
	code, why := websocket.StatusNormalClosure, context.Cause(s.ctx)
	if why != nil {
		s.answer = nil // it only says that the call was canceled
		if failed, ok := status.FromError(why); ok {
			s.answer, code = streamFailure(failed.Proto()), closeCode(why)
		}
	}
	s.relay.Flush()
	s.end(nil)
	_ = s.conn.Close(code, "") // the connection is closed either way
}

func closeCode(why error) websocket.StatusCode {
	switch {
	case errors.Is(why, errStopped):
		return websocket.StatusGoingAway
	case errors.Is(why, rpctypes.ErrGRPCRequestTooLarge):
		return websocket.StatusMessageTooBig
	case status.Code(why) == codes.ResourceExhausted:
		return websocket.StatusTryAgainLater
	}
	return websocket.StatusInvalidFramePayloadData
}
