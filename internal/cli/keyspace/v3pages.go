package keyspace

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"pando/client"
	"pando/internal/cli/v3conn"
)

// A range can be limited by the number of its keys, not by bytes. So pages begin small and grow
// while their values allow it.
const (
	firstPage    = 16
	maxPage      = 1000
	pageBytes    = 2 << 20  // what a page should have
	maxPageBytes = 16 << 20 // a larger one is dropped unread, and asked for in parts
)

// ErrCompacted is part of the error of a listing whose revision was compacted before its end.
var ErrCompacted = errors.New("was compacted during the read, so the result is incomplete; try again")

// reader reads v3 keys at the revision of its first answer.
type reader struct {
	v        *V3
	o        ReadOptions
	revision int64
	cluster  uint64
	stale    bool // there is no leader, and a member answers from its own state
	ttls     ttlCache
	shared   *v2TTLs // may be nil
}

// get asks for one page.
func (r *reader) get(ctx context.Context, s span, limit int, keysOnly bool) (*pb.RangeResponse, error) {
	request := &pb.RangeRequest{
		Key: []byte(s.from), RangeEnd: []byte(s.end), Limit: int64(limit), KeysOnly: keysOnly, Serializable: r.stale,
	}
	if !r.o.Live {
		request.Revision = r.revision
	}
	var options []grpc.CallOption
	if s.end != "" {
		options = append(options, v3conn.Slow{})
	}
	if limit > 1 {
		options = append(options, grpc.MaxCallRecvMsgSize(maxPageBytes))
	}
	page, err := r.v.kv.Range(ctx, request, options...)
	switch {
	case errors.Is(err, rpctypes.ErrNoLeader) && !r.o.Quorum && !r.stale:
		r.stale = true
		r.v.warn("the cluster has no leader; the answer may be out of date")
		return r.get(ctx, s, limit, keysOnly)
	case errors.Is(err, rpctypes.ErrCompacted) && r.v.at != 0, errors.Is(err, rpctypes.ErrFutureRev) && r.v.at != 0:
		return nil, r.v.outOfReach(ctx, s.from)
	case errors.Is(err, rpctypes.ErrCompacted):
		return nil, fmt.Errorf("revision %d %w", r.revision, ErrCompacted)
	case err == nil && r.revision == 0:
		r.revision, r.cluster = page.Header.GetRevision(), page.Header.GetClusterId()
	}
	return page, err
}

// key reads one key. It returns nil if there is none.
func (r *reader) key(ctx context.Context, key string) (*client.Node, error) {
	page, err := r.get(ctx, span{from: key}, 1, r.o.NoValues)
	if err != nil || len(page.Kvs) == 0 {
		return nil, err
	}
	n := nodeOf(page.Kvs[0])
	return n, r.addTTL(ctx, n)
}

func (r *reader) count(ctx context.Context, s span) (int, error) {
	page, err := r.get(ctx, s, 1, true)
	return int(page.GetCount()), err
}

func (r *reader) addTTL(ctx context.Context, n *client.Node) error {
	if r.o.TTLs && !r.stale { // only the leader knows
		if err := r.ttls.fill(ctx, r.v, n); err != nil {
			return err
		}
	}
	if r.shared == nil {
		return nil
	}
	return r.shared.apply(ctx, n, r.o.Shared)
}

// errStop ends a scan whose consumer has had enough.
var errStop = errors.New("stopped")

// scan calls visit for the keys of a range in order. visit may return a later key to skip to.
func (r *reader) scan(ctx context.Context, s span, visit func(*client.Node) (skipTo string, err error)) error {
	cursor, size, ends := s.from, pageSize{limit: firstPage}, windows{s.end}
	for previous := cursor; ; {
		if ends = ends.after(cursor); len(ends) == 0 {
			return nil
		}
		end := ends[len(ends)-1]
		page, err := r.get(ctx, span{cursor, end}, size.limit, r.o.NoValues)
		if v3conn.TooLarge(err) && size.limit > 1 || v3conn.TimedOut(err) && size.limit > firstPage {
			size.shrink()
			continue
		}
		if err != nil {
			return err
		}
		used := 0
		for _, kv := range page.Kvs {
			if string(kv.Key) < cursor {
				continue
			}
			n := nodeOf(kv)
			cursor, used = n.Key+"\x00", used+1
			skipTo, err := visit(n)
			if err != nil {
				return err
			}
			cursor = max(cursor, skipTo)
		}
		switch {
		case page.More && used > 0:
			size.adjust(page.Kvs, used)
			if page.Count > 8*maxPage {
				ends = ends.narrow(previous, cursor)
			}
			previous = cursor
		case end == noEnd:
			return nil
		default:
			cursor = max(cursor, end)
		}
	}
}

// pageSize chooses how many keys are asked for.
type pageSize struct {
	limit int
	// wary counts down the keys of a page that was too large. The limit does not grow among them,
	// because the server builds each page before it is dropped.
	wary int
}

func (p *pageSize) shrink() { p.limit, p.wary = max(1, p.limit/32), max(p.wary, p.limit) }

// adjust follows a full page, of which so many keys were not skipped.
func (p *pageSize) adjust(page []*mvccpb.KeyValue, used int) {
	bytes := 0
	for _, kv := range page {
		bytes += len(kv.Key) + len(kv.Value)
	}
	limit := min(max(firstPage, 4*used), maxPage, pageBytes/(bytes/len(page)+1))
	if p.wary -= len(page); p.wary > 0 {
		limit = min(limit, max(p.limit, firstPage/2))
	}
	p.limit = max(1, limit)
}

// windows are the ends of nested ranges, the innermost last. The server counts all keys up to the
// end of a range for each page, so paging through the whole range would take quadratic time.
type windows []string

// after drops the windows that end at or before a key.
func (w windows) after(key string) windows {
	for len(w) > 0 && !before(key, w[len(w)-1]) {
		w = w[:len(w)-1]
	}
	return w
}

// narrow adds windows around a page. They follow from what its bounds have in common: the next few
// pages probably share most of that.
func (w windows) narrow(from, to string) windows {
	common := 0
	for common < min(len(from), len(to)) && from[common] == to[common] {
		common++
	}
	for length := max(1, common-2); length <= common; length++ {
		if end := prefixEnd(to[:length]); end != noEnd && before(end, w[len(w)-1]) {
			w = append(w, end)
		}
	}
	return w
}
