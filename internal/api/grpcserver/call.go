package grpcserver

import (
	"cmp"
	"context"
	"errors"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pando/internal/security/budget"
	"pando/internal/wait"
)

const (
	// small is the size up to which a message is not charged: it counts as part of its stream.
	small = 4 << 10
	// An answer is in memory as a message and as its encoding. A gateway receives and decodes it
	// again, and makes two copies in base64.
	rpcCopies  = 2
	jsonCopies = 7
	// maxPooled is the size above which gRPC's pool rounds a buffer up to a megabyte.
	maxPooled = 32 << 10

	// Retry pauses from firstPause to lastPause between attempts, for retryTime in all.
	firstPause = 2 * time.Millisecond
	lastPause  = 200 * time.Millisecond
	retryTime  = time.Minute
)

// Call is the context of a handler. The goroutine that sends the answers calls its methods.
type Call struct {
	context.Context
	options *Options
	remote  net.Addr
	address string  // remote as text, if the connection has that already
	counter Counter // nil until CountFor
	early   int     // bytes that came before that

	// These belong to the goroutine that receives.
	request  budget.Hold
	received int64 // charged for the last request
	into     any   // for the codec to decode into
	refusal  error // why it did not

	own      budget.Hold
	answers  *budget.Hold // own, or the relay's
	relay    *Relay       // nil unless a gateway calls
	copies   int64        // bytes charged for each byte of an answer
	reserved int64        // bytes of answers that are paid for and not encoded yet
	sending  int64        // charged for the message whose encoding is being sent
	encoded  mem.BufferSlice
	tail     tail

	turns          chan struct{} // the server's; see Pace
	paced, hasTurn bool
}

type callKey struct{}

// CallOf returns the call of a context, or nil if the context is not a handler's.
func CallOf(ctx context.Context) *Call {
	c, _ := ctx.Value(callKey{}).(*Call)
	return c
}

// Value implements context.Context.
func (c *Call) Value(key any) any {
	if key == (callKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// Remote returns the address of the client with its port. inside is true for the inner client.
func (c *Call) Remote() (address string, inside bool) {
	if c.address != "" {
		return c.address, false
	}
	return c.remote.String(), c.remote.Network() == InsideNetwork
}

// Counter counts the bytes of a client's messages. Any goroutine may call it.
type Counter interface{ Transferred(bytes int) }

// CountFor has the messages of the call counted, also a request that has come already. It is called
// before the handler runs.
func (c *Call) CountFor(counter Counter) {
	c.counter = counter
	counter.Transferred(c.early)
}

func (c *Call) count(bytes int) {
	if c.counter != nil {
		c.counter.Transferred(bytes)
	}
}

// Account is that of the client. Any goroutine may call it.
func (c *Call) Account() *budget.Account { return c.answers.Account }

// Reserve pays for n more bytes of the answer that is being built. The error is a status.
func (c *Call) Reserve(n int64) error {
	if err := c.answers.Take(n * c.copies); err != nil {
		return asStatus(err)
	}
	c.reserved += n
	return nil
}

// TryReserve is Reserve for a caller that will try again.
func (c *Call) TryReserve(n int64) bool {
	if c.answers.Try(n*c.copies) != nil {
		return false
	}
	c.reserved += n
	return true
}

// Unreserve returns up to n reserved bytes that no answer has used.
func (c *Call) Unreserve(n int64) {
	n = min(n, c.reserved)
	c.reserved -= n
	c.answers.Give(n * c.copies)
}

// Retry calls reserve until it succeeds. It gives up when the call ends, or after a minute.
func (c *Call) Retry(reserve func() bool) error {
	var waited time.Duration
	for pause := firstPause; !reserve(); pause = min(2*pause, lastPause) {
		if waited += pause; waited > retryTime {
			return asStatus(budget.ErrMemory)
		}
		if !wait.Sleep(c, pause) {
			return status.FromContextError(c.Err()).Err()
		}
	}
	return nil
}

// reserveOutcome is Reserve for the answer of a handler that has returned, and may have written.
func (c *Call) reserveOutcome(n int64) error {
	if c.Reserve(n) != nil {
		return status.Errorf(codes.ResourceExhausted,
			"%v. The request was carried out, but its answer is dropped", budget.ErrMemory)
	}
	return nil
}

func asStatus(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return status.Error(codes.Canceled, "the client has disconnected")
	}
	return status.Error(codes.ResourceExhausted, err.Error())
}

// end returns all memory but that of encoded answers, which outlive the handler.
func (c *Call) end() {
	c.request.Close()
	c.Unreserve(c.reserved)
	c.DropAppended()
	c.sent()
	c.endTurn()
}

// receive has gRPC read the next request, which stays charged until the one after it is asked for.
func (c *Call) receive(m any, read func(any) error) error {
	c.request.Give(c.received)
	c.received, c.into = 0, m
	err := read(c)
	c.into = nil
	return cmp.Or(c.refusal, err)
}

// decode keeps a refusal to itself, because gRPC reports each error of a codec as Internal.
func (c *Call) decode(data mem.BufferSlice) error {
	size := data.Len()
	c.options.Received(size)
	c.early = size
	c.count(size)
	switch {
	case size == 1 && data.Materialize()[0] == refusedMessage[prefixBytes]:
		c.refusal = asStatus(budget.ErrMemory)
		// gRPC would take the rest of the request for a second message, and send its own error first.
		if stream, ok := grpc.ServerTransportStreamFromContext(c).(interface{ WriteStatus(*status.Status) error }); ok {
			_ = stream.WriteStatus(status.Convert(c.refusal)) // the client may have gone
		}
		return nil
	case size <= small:
		return c.options.Codec.Unmarshal(data, c.into)
	}
	if !c.chargeRequest(int64(size)) {
		return nil
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	if more := c.options.Overhead(c.into, whole.ReadOnlyData()); more > 0 && !c.chargeRequest(more) {
		return nil
	}
	return c.options.Codec.Unmarshal(mem.BufferSlice{whole}, c.into)
}

func (c *Call) chargeRequest(n int64) bool {
	if err := c.request.Take(n); err != nil {
		c.refusal = asStatus(err)
		return false
	}
	c.received += n
	return true
}

// encode prepares an answer for the codec. It calls reserve for what is not paid for yet.
func (c *Call) encode(answer any, reserve func(int64) error) error {
	m := answer.(proto.Message)
	size, charged := proto.Size(m), int64(0)
	if size > small {
		charged = int64(size)
	}
	if charged > c.reserved {
		if err := reserve(charged - c.reserved); err != nil {
			return err
		}
	}
	data, pool, err := c.marshal(m, size)
	if err != nil {
		return status.Errorf(codes.Internal, "cannot encode the answer: %v", err)
	}
	c.options.Sent(size)
	c.count(size + c.tail.size)
	c.reserved -= charged
	switch {
	case c.relay != nil:
		c.relay.expect(charged * c.copies)
	case charged > 0:
		c.sending = charged * (c.copies - 1)
		c.Account().Await(charged)
		pool = &unread{pool, c.answers, charged}
	}
	c.encoded = mem.BufferSlice{mem.NewBuffer(data, pool)}
	c.encodeTail()
	return nil
}

// marshal encodes a message whose size was just computed, into a buffer of the returned pool.
func (c *Call) marshal(m proto.Message, size int) (data *[]byte, pool mem.BufferPool, err error) {
	pool = mem.NopBufferPool{}
	if size <= maxPooled && !mem.IsBelowBufferPoolingThreshold(size) {
		pool = mem.DefaultBufferPool()
	}
	data = pool.Get(size)
	if _, err = (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend((*data)[:0], m); err != nil {
		var other mem.BufferSlice
		other, err = c.options.Codec.Marshal(m)
		*data = append((*data)[:0], other.Materialize()...)
		other.Free()
	}
	return data, pool, err
}

// sent is called when only the encoding of an answer is left.
func (c *Call) sent() {
	c.answers.Give(c.sending)
	c.sending = 0
}

// unread is the pool of one encoded answer. gRPC puts the buffer back once it is written, and usually when its
// stream is reset. A buffer that gRPC drops instead stays charged until the connection closes.
type unread struct {
	mem.BufferPool
	hold    *budget.Hold
	charged int64
}

// Put implements mem.BufferPool.
func (u *unread) Put(data *[]byte) {
	u.BufferPool.Put(data)
	u.hold.Account.Await(-u.charged)
	u.hold.Give(u.charged)
}

// codec leaves the work to the *Call that the wrapped handlers pass for each message.
type codec struct{}

// Name implements encoding.CodecV2.
func (codec) Name() string { return "proto" }

// Marshal implements encoding.CodecV2.
func (codec) Marshal(v any) (mem.BufferSlice, error) {
	c := v.(*Call)
	data := c.encoded
	c.encoded = nil
	return data, nil
}

// Unmarshal implements encoding.CodecV2.
func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	if isPacked(data) {
		return v.(*Call).decodePacked(data[0].ReadOnlyData())
	}
	return v.(*Call).decode(data)
}
