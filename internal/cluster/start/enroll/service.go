package enroll

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/member/membership"
	"pando/internal/monitoring/audit"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/ca"
	"pando/internal/security/policy"
	"pando/store"
	"pando/tree"
)

// Member is the member that a Service runs in. Any goroutine may call its methods.
type Member interface {
	access.Member
	// Do sends a command through the log and returns what applying it gave; View shows it then.
	Do(ctx context.Context, c store.Command) (store.Result, error)
	ClusterID() uint64
	MemberID() uint64
	Leader() uint64
	Healthy() bool
	RequestTimeout() time.Duration
	// Guarded is closed when the log has been replayed.
	Guarded() <-chan struct{}
	// FarBehind reports whether clients should no longer wait for Guarded.
	FarBehind() bool
	// Replace and RemoveIfSilent are those of package membership.
	Replace(ctx context.Context, r membership.Replacement) error
	RemoveIfSilent(ctx context.Context, id uint64) error
}

// Options are what a Service works with.
type Options struct {
	Member   Member
	Identity *Identity
	Guard    *access.Guard
	Audit    *audit.Log // may be nil
	V2       *auth.Service
	V3       UsersV3
	Policy   *policy.Service
	Logger   *zap.Logger
}

// Service keeps a cluster's tokens and client certificates, and admits members. Any goroutine may
// call its methods. Nothing has to be closed.
type Service struct {
	o       Options
	log     *zap.Logger
	secured atomic.Bool // it never ends
	swept   bool        // endOrphans has succeeded; only Tend uses it
	Generations
	// changing is held while the users and roles of a holder change, which takes several entries.
	changing sync.Mutex
	// wrongTokens keeps guesses from flooding the log.
	wrongTokens logging.Limiter
}

// NewService returns the Service of a member.
func NewService(o Options) *Service {
	return &Service{o: o, log: o.Logger}
}

func refuse(status int, format string, args ...any) *peer.Refusal {
	return &peer.Refusal{Status: status, Message: fmt.Sprintf(format, args...)}
}

// The records, each in JSON:
//
//	/0/enrollment/cluster/secured  the ID of the cluster that switched authentication on
//	/0/enrollment/tokens/ID        a TokenRecord
//	/0/enrollment/holders/NAME     a Holder
//	/0/enrollment/claims/NAME      a claim; the name is in hexadecimal
type table string

const (
	clusterTable table = "cluster"
	tokenTable   table = "tokens"
	holderTable  table = "holders"
	claimTable   table = "claims"
)

func (t table) path() string { return store.EnrollmentPath + "/" + string(t) }

// in returns the table's directory, or nil. It allocates nothing, because every request asks.
func (t table) in(v *store.View) *tree.Node {
	n := v.Root()
	for name := range strings.SplitSeq(store.EnrollmentPath[1:], "/") {
		if n = n.Child(name); n == nil {
			return nil
		}
	}
	return n.Child(string(t))
}

// read returns a record and the index that wrote it, which is 0 if there is none.
func read[R any](v *store.View, t table, key string) (record R, index uint64) {
	if dir := t.in(v); dir != nil {
		if n := dir.Child(key); n != nil {
			_ = json.Unmarshal([]byte(n.Value()), &record) // an empty record admits nobody
			return record, n.Modified()
		}
	}
	return record, 0
}

// index is the index of read.
func (t table) index(v *store.View, key string) uint64 {
	_, index := read[struct{}](v, t, key)
	return index
}

// each yields the keys and records of a table, in the order of the keys.
func each[R any](v *store.View, t table) iter.Seq2[string, R] {
	return func(yield func(string, R) bool) {
		dir := t.in(v)
		if dir == nil {
			return
		}
		for n := range dir.Children() {
			if record, _ := read[R](v, t, n.Name()); !yield(n.Name(), record) {
				return
			}
		}
	}
}

var errRaced = refuse(http.StatusServiceUnavailable, "another request changed the same record at the same time: try again")

// write sets a record. It returns errRaced if the record has changed since the view.
func (s *Service) write(ctx context.Context, v *store.View, t table, key string, record any) error {
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	index := t.index(v, key)
	result, err := s.o.Member.Do(ctx, store.Command{
		Method: store.MethodPut, Path: t.path() + "/" + key, Val: string(text), PrevExist: new(index != 0), PrevIndex: index,
	})
	if err == nil && result.Err != nil {
		return errRaced
	}
	return err
}

// remove deletes a record, if it is there.
func (s *Service) remove(ctx context.Context, t table, key string) error {
	_, err := s.o.Member.Do(ctx, store.Command{Method: store.MethodDelete, Path: t.path() + "/" + key})
	return err
}

// current returns a View with everything that has been acknowledged.
func (s *Service) current(ctx context.Context) (*store.View, error) {
	err := s.o.Member.ReadBarrier(ctx)
	return s.o.Member.View(), err
}

// authority reads the CA for each use, so that a key that is put back counts without a restart.
func (s *Service) authority() (*ca.Authority, error) {
	a, err := s.o.Identity.Dir.Authority()
	if err != nil {
		return nil, refuse(http.StatusServiceUnavailable, "this member cannot use the CA, ask another one: %v", err)
	}
	return a, nil
}
