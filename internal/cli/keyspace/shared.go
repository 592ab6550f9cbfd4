package keyspace

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"pando/client"
	"pando/internal/network/endpoint"
)

// SharedExpiry says what a recursive Read, or AskOtherAPI, does about a shared key that expires through
// the other API. v2 does not show leases and v3 does not show TTLs, so such a key looks permanent.
//
// Asking costs one request, and more in a share. The read fails if the user may not ask the other API.
type SharedExpiry int

// The choices.
const (
	IgnoreSharedExpiry SharedExpiry = iota
	AddSharedExpiry                 // the node gets the time that is left as its TTL
	RefuseSharedExpiry              // the read fails
)

// errSharingUnknown is part of the error of shareState if a gateway may pass on only etcd's routes.
// A command then warns, and treats the keys as not shared.
var errSharingUnknown = errors.New("cannot ask whether these keys are shared, and so may expire through the other API")

// shareState asks whether a directory lies in a share or has one below it. etcd has no shares.
func (v *V2) shareState(ctx context.Context, dir string) (client.Moment, error) {
	now, err := v.Moment(ctx, client.At{}, dir)
	switch {
	case err == nil:
		v.toldOfShares.Store(true)
		return now, nil
	case errors.Is(err, client.ErrNoPast):
		return client.Moment{}, nil
	case ctx.Err() != nil:
		return now, err
	case v.toldOfShares.Load() && !client.IsRefusal(err): // an outage, which must not make a copy permanent
		return now, err
	}
	return client.Moment{}, fmt.Errorf("%w: %v", errSharingUnknown, err)
}

// AskOtherAPI implements Space.
func (v *V2) AskOtherAPI(ctx context.Context, n *client.Node, choice SharedExpiry) error {
	now, err := v.shareState(ctx, n.Key)
	if errors.Is(err, errSharingUnknown) {
		v.Warn(err.Error())
		return nil
	}
	if err != nil || !now.Shared {
		return err
	}
	o := ReadOptions{Quorum: true, NamesOnly: true, Shared: choice}
	l, err := v.readShared(ctx, n.Key, o)
	if IsMissing(err) && choice == AddSharedExpiry { // it has just gone, so its copy must not stay
		limitTTL(n, 1)
		return nil
	}
	if err == nil {
		limitTTL(n, TTLOfCopy(l.Node))
	}
	return err
}

// readShared reads keys together with the names of those that have a lease, all at one index.
func (v *V2) readShared(ctx context.Context, dir string, o ReadOptions) (*Listing, error) {
	l, past, err := v.list(ctx, dir, o, true)
	if err != nil || len(past.Timed) == 0 {
		return l, err
	}
	first := Printable(slices.Min(past.Timed))
	if o.Shared == RefuseSharedExpiry {
		return nil, fmt.Errorf("%s is shared and has a v3 lease, which this command would drop. Add --v3", first)
	}
	ttls, err := v.leaseTTLs(ctx, past.Timed)
	if err != nil {
		return nil, fmt.Errorf("%s is shared and has a lease, whose TTL the v3 API does not tell: %w", first, err)
	}
	limit := func(n *client.Node) { limitTTL(n, ttls[n.Key]) }
	l.Node.Walk(limit)
	l.Sorted = Map(l.Sorted, func(n *client.Node) (*client.Node, bool) { limit(n); return n, true })
	l.Below = Map(l.Below, func(e Entry) (Entry, bool) { limit(e.Node); return e, true })
	return l, nil
}

// leaseTTLs returns the seconds that are left of keys with leases. A lease that is gone has one second.
func (v *V2) leaseTTLs(ctx context.Context, keys []string) (map[string]int64, error) {
	ttls := make(map[string]int64, len(keys))
	for _, key := range keys {
		ttls[key] = 1
	}
	v3, err := NewV3(v.Config(), v.Warn)
	if err != nil {
		return nil, err
	}
	defer v3.Close()
	r := reader{v: v3, o: ReadOptions{GetOptions: client.GetOptions{Quorum: true}, NoValues: true, Live: true, TTLs: true}}
	return ttls, r.scan(ctx, span{slices.Min(keys), slices.Max(keys) + "\x00"}, func(n *client.Node) (string, error) {
		if ttls[n.Key] == 0 {
			return "", nil
		}
		err := r.addTTL(ctx, n)
		ttls[n.Key] = max(1, n.TTL)
		return "", err
	})
}

// limitTTL gives a node a TTL, unless that is 0 or the node ends earlier.
func limitTTL(n *client.Node, ttl int64) {
	if own := TTLOfCopy(n); earlier(own, ttl) != own {
		setTTL(n, ttl)
	}
}

// earlier returns the TTL that ends first. 0 never ends.
func earlier(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// v2TTLs is what the v2 API has said about the shared keys of a v3 directory.
type v2TTLs struct {
	v2       *V2
	revision uint64 // keys that were written later have to be asked for singly
	noHidden bool   // and so have hidden names
	shares   []string
	ttls     map[string]int64 // of keys and directories
}

// AskOtherAPI implements Space.
func (v *V3) AskOtherAPI(ctx context.Context, n *client.Node, choice SharedExpiry) error {
	t, err := v.readV2TTLs(ctx, n.Key)
	if err != nil || t == nil {
		return err
	}
	t.revision = 0 // the key was read earlier, and may be gone
	return t.apply(ctx, n, choice)
}

// readV2TTLs returns nil if nothing in the directory is shared.
func (v *V3) readV2TTLs(ctx context.Context, dir string) (*v2TTLs, error) {
	if !strings.HasPrefix(dir, "/") {
		return nil, nil
	}
	dir = endpoint.CleanKey(dir)
	now, err := v.v2.shareState(ctx, dir)
	if errors.Is(err, errSharingUnknown) { // the port may speak gRPC alone
		v.warn(err.Error())
		return nil, nil
	}
	if err != nil || !now.Shared {
		return nil, err
	}
	t := &v2TTLs{v2: &V2{Client: v.v2.Client, Warn: func(string) {}}, revision: now.Revision, ttls: map[string]int64{}}
	if v.at != 0 {
		t.revision, t.v2.At = uint64(v.at), client.AtRevision(uint64(v.at))
	}
	err = t.read(ctx, dir)
	if refused, _ := errors.AsType[*client.Error](err); refused != nil && refused.Status == http.StatusNotFound {
		v.warn("the v2 API is off, so TTLs that it has given to shared keys are not known")
		return nil, nil
	}
	return t, errUnknownTTLs(err)
}

func errUnknownTTLs(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot tell which shared keys have a TTL in the v2 API: %w", err)
}

func (t *v2TTLs) read(ctx context.Context, dir string) error {
	o := client.GetOptions{Recursive: true, Quorum: t.v2.At == client.At{}, Hidden: true, NamesOnly: true}
	l, past, err := t.v2.list(ctx, dir, ReadOptions{GetOptions: o, Spill: true}, true)
	if past != nil {
		t.shares = past.Shares
	}
	if IsMissing(err) {
		return nil
	}
	if err != nil {
		return err
	}
	t.noHidden = l.NoHidden
	t.note(l.Node)
	for e, err := range l.Below {
		if err != nil {
			return err
		}
		t.note(e.Node)
	}
	return t.readAbove(ctx, l.Node.Key, past)
}

func (t *v2TTLs) note(n *client.Node) {
	if ttl := TTLOfCopy(n); ttl > 0 {
		t.ttls[n.Key] = ttl
	} else {
		delete(t.ttls, n.Key)
	}
}

// readAbove notes the directories above a key, as long as a response says that one of them expires.
func (t *v2TTLs) readAbove(ctx context.Context, key string, past *client.Past) error {
	if !past.ExpiresAbove {
		return nil
	}
	return t.readOne(ctx, WithSlash(path.Dir(endpoint.KeyName(key))))
}

func (t *v2TTLs) readOne(ctx context.Context, key string) error {
	o := client.GetOptions{Quorum: t.v2.At == client.At{}, NamesOnly: true}
	r, past, err := t.v2.GetAt(ctx, key, t.v2.At, o)
	if IsMissing(err) { // it has just gone, so its copy must not stay
		t.ttls[endpoint.KeyName(key)] = 1
		return nil
	}
	if err != nil {
		return err
	}
	t.note(r.Node)
	return t.readAbove(ctx, key, past)
}

// apply treats a v3 key as the caller has chosen.
func (t *v2TTLs) apply(ctx context.Context, n *client.Node, choice SharedExpiry) error {
	if !slices.ContainsFunc(t.shares, func(dir string) bool { return strings.HasPrefix(n.Key, dir+"/") }) {
		return nil
	}
	if n.ModifiedIndex > t.revision || (t.noHidden && strings.Contains(n.Key, "/_")) {
		if err := t.readOne(ctx, n.Key); err != nil {
			return errUnknownTTLs(err)
		}
	}
	var ttl int64
	for end := len(n.Key); end > 0 && len(t.ttls) > 0; end = strings.LastIndexByte(n.Key[:end], '/') {
		ttl = earlier(ttl, t.ttls[n.Key[:end]])
	}
	if ttl > 0 && choice == RefuseSharedExpiry {
		return fmt.Errorf("%s is shared and has a v2 TTL, which this command would drop. Omit --v3", Printable(n.Key))
	}
	limitTTL(n, ttl)
	return nil
}

// sharedPatience is short, because a mirror renews no copy while it waits for IsShared.
const sharedPatience = time.Second

// IsShared reports whether keys of a directory may expire through the other API.
func IsShared(ctx context.Context, space Space, dir string) (bool, error) {
	var v2 *V2
	switch space := space.(type) {
	case *V2:
		v2 = space
	case *V3:
		v2 = space.v2
	}
	if !strings.HasPrefix(dir, "/") {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, sharedPatience)
	defer cancel()
	now, err := v2.shareState(ctx, endpoint.CleanKey(dir))
	return now.Shared, err
}
