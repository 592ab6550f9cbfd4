package session

import (
	"crypto/tls"
	"fmt"
	"slices"
	"sync"

	"pando/internal/cluster/start/enroll"
)

// localSearch is made once, so that a command stays with one server.
type localSearch struct {
	once   sync.Once
	member *enroll.Local
}

// localMember returns the member on this machine that the command uses as root, or nil.
func (s *Session) localMember() *enroll.Local {
	s.local.once.Do(func() {
		var passedOver string
		s.local.member, passedOver = FindLocal(s.HasGlobalFlag)
		if passedOver != "" && !s.Etcdctl {
			fmt.Fprintf(s.Err, "note: this command goes to the default address. "+
				"For the member at %s, run eval \"$(pando env)\" first\n", passedOver)
		}
	})
	return s.local.member
}

// LocalMemberHasStarted repeats a search that found no member, for a command that waits for its server.
func (s *Session) LocalMemberHasStarted() bool {
	if s.local.member != nil {
		return false
	}
	s.local.member, _ = FindLocal(s.HasGlobalFlag)
	return s.local.member != nil
}

// HasGlobalFlag reports whether the line has a global flag. It ignores a command's own flags:
// `history --user` names nobody to log in as.
func (s *Session) HasGlobalFlag(flag string) bool {
	global := GlobalFlags()
	return global.Lookup(flag) != nil && (s.Given[flag] || s.Given[global.Short[flag]])
}

// TLSFor returns the certificates for some endpoints. It keeps the local member's certificates from
// other endpoints, such as the other side of a diff.
func (s *Session) TLSFor(endpoints []string) (*tls.Config, error) {
	if m := s.local.member; m != nil && slices.Equal(endpoints, []string{m.Endpoint}) {
		return m.TLS()
	}
	return s.TLS(endpoints...)
}
