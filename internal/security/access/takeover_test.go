package access_test

import (
	"context"
	"testing"

	"pando/internal/security/access"
	"pando/store"
)

// replayed is a member that has applied its log, and reaches nobody.
type replayed struct{ *store.Store }

func (replayed) ReadBarrier(context.Context) error { return context.DeadlineExceeded }

// A member that joined etcd, and ended before it could record anything, has etcd's keys.
func TestInheritAfterInterruptedJoin(t *testing.T) {
	for attributes, want := range map[string]bool{`{"name":"etcd"}`: true, `{"name":"pando","pando":2}`: false} {
		s := store.New(store.Options{})
		s.ApplyMember(store.MemberChange{Kind: store.AddMember, ID: 1, Context: []byte(`{"id":1,"peerURLs":["http://a"]}`)})
		s.ApplyMember(store.MemberChange{Kind: store.AddMember, ID: 2, Context: []byte(`{"id":2,"peerURLs":["http://b"]}`)})
		s.Apply(3, 1, store.Command{Method: store.MethodPut, Path: "/0/members/1/attributes", Val: attributes})
		s.Apply(4, 1, store.Command{Method: store.MethodPut, Path: "/0/version", Val: "3.4.0"})
		s.Publish(4, 1)
		g := access.New(access.Options{Member: replayed{s}, ClientCAAlone: true})
		if g.Inherit(2); g.Restricts(s.View(), access.ClientCertificates) != want {
			t.Errorf("beside %s, certificates are demanded: %v", attributes, !want)
		}
	}
}
