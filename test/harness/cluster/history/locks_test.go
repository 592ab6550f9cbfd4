package history

import (
	"testing"
	"time"
)

func TestOneHolder(t *testing.T) {
	const sec = time.Second
	first := Tenure{Lock: "a", Token: 5, From: sec, To: 10 * sec, Lost: true}
	next := func(lock string, token uint64, from time.Duration) func(*story) {
		return func(s *story) {
			s.Held(Tenure{Lock: lock, Token: token, From: from, To: from + sec})
			s.Held(first)
		}
	}
	served := func(from, to time.Duration) func(*story) {
		return func(s *story) {
			s.Held(first)
			s.Served(from, to)
		}
	}
	stories{
		"fine: in turn":      next("a", 6, 11*sec),
		"fine: another lock": next("b", 4, 2*sec),
		"two holders":        next("a", 6, 2*sec),
		"the same token":     next("a", 5, 11*sec),
		"fine: the time steps": func(s *story) {
			s.SetClocks(time.Hour)
			next("a", 6, 2*sec)(s)
		},
		"lost beside a working member": served(5*sec, 20*sec),
		"fine: lost in an outage":      served(0, 4*sec),
		"fine: the service came late":  served(9*sec, 20*sec),
	}.check(t, OneHolder)
}
