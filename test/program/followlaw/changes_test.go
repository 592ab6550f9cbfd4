//go:build long

package followlaw

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/server"
)

const (
	changesAtATime = 30
	// shortTTL is that of the shortest lease.
	shortTTL = 2 * time.Second
)

var (
	names  = []string{"/a", "/b", "/c", "/a/a", "/a/b", "/b/a", "/a/a/a", "/_h", "/a/_h", "/_h/a", "/c/x %2F\n?", "/é\xff", ".old"}
	values = []string{"", "1", "2", "3", "4", "two\nlines", "\xff\xfe", `"&=%+\`}
	ttls   = []time.Duration{0, 0, 0, 0, time.Hour, time.Hour, time.Hour, shortTTL}
)

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// draw is the random part of a change. It is drawn first, so that no response affects later changes.
type draw struct {
	kind       int
	key, other string
	value      string
	ttl        time.Duration
}

// change makes random changes at the source, of which the server refuses some.
func (h *history) change() {
	made := 0
	for range changesAtATime {
		r := h.random
		d := draw{r.IntN(12), dir + pick(r, names), dir + pick(r, names), pick(r, values), pick(r, ttls)}
		if r.IntN(2) == 0 { // changes that return to an earlier state
			d.key, d.value = dir+pick(r, names[:2]), pick(r, values[:2])
		}
		v3, change := h.v3 != (h.shared && r.IntN(2) == 0), h.changeV2
		if v3 {
			change = h.changeV3
		}
		what, err := change(server.Context(h), d)
		if err == nil {
			made++
			h.Logf("  v3=%t %s %q %q ttl=%s other=%q", v3, what, d.key, d.value, d.ttl, d.other)
		}
	}
	if made == 0 {
		h.Fatal("the source has refused all changes")
	}
}

func (h *history) changeV2(ctx context.Context, d draw) (what string, err error) {
	c, o := h.source.v2, client.SetOptions{TTL: d.ttl}
	switch d.kind {
	case 0:
		_, err = c.Delete(ctx, d.key, client.DeleteOptions{Recursive: true})
		return "rm -r", err
	case 1:
		if d.ttl == shortTTL {
			_, err = c.Delete(ctx, dir, client.DeleteOptions{Recursive: true})
			return "rm -r of everything", err
		}
		_, err = c.Delete(ctx, d.key, client.DeleteOptions{PrevValue: d.value})
		return "rm --with-value", err
	case 2:
		what, o.Dir = "setdir", true
	case 3:
		what, o.Dir, o.Exist = "updatedir", true, client.Present
		if h.v3 {
			what, o.Exist = "mkdir", client.Absent
		}
	case 4:
		_, err = c.CreateInOrder(ctx, d.key, d.value, d.ttl)
		return "mk --in-order", err
	case 5:
		_, err = c.Txn(ctx, client.Op{Method: "PUT", Key: d.key, Value: d.value, TTL: d.ttl},
			client.Op{Method: "PUT", Key: d.other, Value: "txn"})
		return "two puts", err
	case 6:
		_, err = c.Txn(ctx, client.Op{Method: "DELETE", Key: d.key, Recursive: true},
			client.Op{Method: "PUT", Key: d.other, Value: d.value, TTL: d.ttl})
		return "a removal and a put", err
	case 7, 8:
		now, err := c.Get(ctx, d.key, client.GetOptions{Quorum: true})
		if err != nil {
			return "", err
		}
		what, o.PrevIndex = "swap", now.Node.ModifiedIndex
		if now.Node.TTL > 0 && d.ttl > 0 {
			what, o.Refresh = "refresh", true
		}
	default:
		what = "set"
	}
	_, err = c.Set(ctx, d.key, d.value, o)
	return what, err
}

func (h *history) changeV3(ctx context.Context, d draw) (what string, err error) {
	c := h.source.v3
	other, err := c.Get(ctx, d.other)
	if err != nil {
		return "", err
	}
	var lease, othersLease clientv3.LeaseID
	if len(other.Kvs) > 0 {
		othersLease = clientv3.LeaseID(other.Kvs[0].Lease)
	}
	if d.ttl > 0 {
		granted, err := c.Grant(ctx, int64(d.ttl.Seconds()))
		if err != nil {
			return "", err
		}
		lease = granted.ID
	}
	ops := []clientv3.Op{clientv3.OpPut(d.key, d.value, clientv3.WithLease(lease))}
	switch what = "put"; d.kind {
	case 0:
		what, ops[0] = "del", clientv3.OpDelete(d.key)
	case 1:
		what, ops[0] = "del --prefix", clientv3.OpDelete(d.key, clientv3.WithPrefix())
	case 2:
		_, err = c.Revoke(ctx, othersLease)
		return "revoke the other's lease", err
	case 3:
		what, ops[0] = "put with the other's lease", clientv3.OpPut(d.key, d.value, clientv3.WithLease(othersLease))
	case 4:
		what, ops[0] = "change only the lease", clientv3.OpPut(d.key, "", clientv3.WithIgnoreValue(), clientv3.WithLease(lease))
	case 5:
		what, ops = "two puts", append(ops, clientv3.OpPut(d.other, fmt.Sprint(d.ttl), clientv3.WithLease(lease)))
	case 6:
		what, ops = "a put and a removal", append(ops, clientv3.OpDelete(d.other))
	}
	_, err = c.Txn(ctx).Then(ops...).Commit()
	return what, err
}
