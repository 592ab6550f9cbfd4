package auth

import (
	"fmt"
	"testing"
)

func TestDeletedRolesAreForgotten(t *testing.T) {
	s, m, _ := service(t)
	for i := range 20 {
		name := fmt.Sprint("r", i)
		role(t, s, name, nil, nil)
		before := m.View()
		if err := s.DeleteRole(t.Context(), "", name); err != nil {
			t.Fatal(err)
		}
		if s.table(before).role(name) == nil || s.table(m.View()).role(name) != nil {
			t.Fatalf("a View has the wrong state of %s", name)
		}
	}
	if s.roles.load("r0").node != nil {
		t.Error("the first role is still cached")
	}
}

// BenchmarkChangeRole changes one role among many: the cost must not grow.
func BenchmarkChangeRole(b *testing.B) {
	for _, roles := range []int{500, 5000} {
		b.Run(fmt.Sprint("roles=", roles), func(b *testing.B) {
			s, _, _ := service(b)
			for i := range roles {
				role(b, s, fmt.Sprint("r", i), nil, nil)
			}
			change := Role{Role: "r0", Grant: &Permissions{KV: Patterns{Read: []string{"/a"}}}}
			for b.Loop() {
				if _, _, err := s.PutRole(b.Context(), "", change); err != nil {
					b.Fatal(err)
				}
				change.Grant, change.Revoke = change.Revoke, change.Grant
			}
		})
	}
}
