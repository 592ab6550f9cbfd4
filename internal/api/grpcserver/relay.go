package grpcserver

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"pando/internal/security/budget"
)

// Relay is the response writer of an HTTP request that a gateway turns into a call on the inner
// connection. The answers of that call stay charged to the HTTP client until they are written. The
// gateway has to flush once after each message of a stream.
type Relay struct {
	progressWriter
	server *Server
	id     string
	hold   budget.Hold
	http1  bool // each write becomes a chunk, which some clients take for a message

	mu      sync.Mutex
	charges []int64 // of the answers on their way, oldest first; flow control bounds them
}

type relayKey struct{}

// relayHeader is the metadata that names the relay of an inner call.
const relayHeader = "pando-relay"

// Relay returns the writer and the request to pass to a gateway. The caller closes the relay. The
// error is a *budget.Refusal.
func (s *Server) Relay(w http.ResponseWriter, r *http.Request) (*Relay, *http.Request, error) {
	account := s.options.Budget.Account(r.Context())
	if err := account.OpenStream(); err != nil {
		return nil, nil, err
	}
	relay := &Relay{
		progressWriter: progressWriter{w, account}, server: s,
		http1: r.ProtoMajor == 1 && r.Method == http.MethodPost, // a WebSocket begins with GET
		id:    strconv.FormatUint(s.lastRelay.Add(1), 36), hold: budget.Hold{Account: account},
	}
	s.relays.Store(relay.id, relay)
	return relay, r.WithContext(context.WithValue(r.Context(), relayKey{}, relay)), nil
}

// Close returns all that was charged.
func (r *Relay) Close() {
	r.server.relays.Delete(r.id)
	r.hold.Close()
	r.account.CloseStream()
}

// Take charges n bytes until Close.
func (r *Relay) Take(n int64) error { return r.hold.Take(n) }

// ReadAll reads a body, and charges it as it arrives.
func (r *Relay) ReadAll(body io.Reader) (text []byte, err error) {
	defer r.await()()
	text = make([]byte, 0, 512)
	for {
		n, err := body.Read(text[len(text):cap(text)])
		r.account.Moved(n)
		text = text[:len(text)+n]
		switch {
		case err == io.EOF:
			return text, nil
		case err != nil:
			return nil, err
		case len(text) == cap(text):
			if err := r.Take(int64(len(text))); err != nil {
				return nil, err
			}
			text = slices.Grow(text, len(text))
		}
	}
}

// ReadMessage is ReadAll for one of many messages. The text, and what more returns for it, stay
// charged until release is called or the connection ends.
func (r *Relay) ReadMessage(from io.Reader, more func([]byte) int64) (text []byte, release func(), err error) {
	part := &Relay{progressWriter: r.progressWriter, hold: budget.Hold{Account: r.account}}
	if text, err = part.ReadAll(from); err == nil {
		err = part.Take(more(text))
	}
	if err != nil {
		part.hold.Close()
		return nil, nil, err
	}
	return text, part.hold.Close, nil
}

// await says that all the relay holds depends on the client, until done is called.
func (r *Relay) await() (done func()) {
	r.account.Await(budget.Everything)
	return func() { r.account.Await(-budget.Everything) }
}

// Write implements http.ResponseWriter.
func (r *Relay) Write(p []byte) (int, error) {
	defer r.await()()
	if r.http1 {
		return r.account.WriteWhole(r.ResponseWriter, p, func() {})
	}
	return r.progressWriter.Write(p)
}

// Flush implements http.Flusher. It returns the memory of the oldest answer.
func (r *Relay) Flush() {
	defer r.await()()
	r.progressWriter.Flush()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.charges) > 0 {
		r.hold.Give(r.charges[0])
		r.charges = r.charges[1:]
	}
}

// expect notes what was charged for the next answer.
func (r *Relay) expect(charge int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.charges = append(r.charges, charge)
}

// relayOf returns the relay of a call, or nil. An HTTP client can have the gateway pass on any
// metadata, but that of withRelay comes last.
func (s *Server) relayOf(ctx context.Context, client *peer.Peer) *Relay {
	if client.Addr.Network() != InsideNetwork {
		return nil
	}
	ids := metadata.ValueFromIncomingContext(ctx, relayHeader)
	if len(ids) == 0 {
		return nil
	}
	found, _ := s.relays.Load(ids[len(ids)-1])
	relay, _ := found.(*Relay)
	return relay
}

func withRelay(ctx context.Context) context.Context {
	if relay, ok := ctx.Value(relayKey{}).(*Relay); ok {
		return metadata.AppendToOutgoingContext(ctx, relayHeader, relay.id)
	}
	return ctx
}

func relayUnary(ctx context.Context, method string, request, answer any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	return invoke(withRelay(ctx), method, request, answer, conn, options...)
}

func relayStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
	open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return open(withRelay(ctx), desc, conn, method, options...)
}
