package enroll

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/config"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/host"
	"pando/internal/member/membership"
	"pando/internal/network/netaddr"
	"pando/internal/network/peer"
	"pando/internal/network/urls"
	"pando/store"
)

// claim reserves a name for a new member, which publishes it only once it has caught up.
type claim struct {
	ID       uint64    `json:"id"`
	PeerURLs []string  `json:"peerURLs"`
	At       time.Time `json:"at"`
}

const (
	// startTime is how long a member may be silent after its admission without losing its place to
	// another machine.
	startTime = 10 * time.Second
	// claimTime is how long a claim is kept whose member was never added.
	claimTime   = time.Hour
	maxName     = 255
	maxPeerURLs = 16
)

// check also brings the peer URLs into their usual form. from is the applicant's address.
func (a *application) check(from string) (err error) {
	if a.Name == "" || len(a.Name) > maxName {
		return refuse(http.StatusBadRequest, "a member's name has 1 to %d bytes", maxName)
	}
	if a.PeerURLs, err = (urls.Place{}).ParseList(a.PeerURLs); err != nil {
		return refuse(http.StatusBadRequest, "the peer URLs: %v", err)
	}
	unusable := func(url string) bool { return !strings.HasPrefix(url, "https://") || strings.HasSuffix(url, ":0") }
	if len(a.PeerURLs) == 0 || len(a.PeerURLs) > maxPeerURLs || slices.ContainsFunc(a.PeerURLs, unusable) {
		return refuse(http.StatusBadRequest, "a member has 1 to %d peer URLs, each with https and a port", maxPeerURLs)
	}
	remote := func(host string) bool { return !netaddr.IsLoopback(host) }
	if remote(from) && !slices.ContainsFunc(netaddr.Hosts(a.PeerURLs), remote) {
		return refuse(http.StatusBadRequest, "the members cannot reach this machine at %s: give --initial-advertise-peer-urls, "+
			"or a --listen-peer-urls with an address such as %s", strings.Join(a.PeerURLs, ","), from)
	}
	return nil
}

func (a *application) key() string { return hex.EncodeToString([]byte(a.Name)) }

func (a *application) sharesURL(with []string) bool {
	return slices.ContainsFunc(a.PeerURLs, func(url string) bool { return slices.Contains(with, url) })
}

// addMember adds a member under a new ID. The steps are entries of their own. Whichever was the last
// before a crash, the next application of the same machine removes what is left and begins again.
func (s *Service) addMember(ctx context.Context, a application, from string) (*wirePlace, error) {
	if err := a.check(from); err != nil {
		return nil, err
	}
	v := s.o.Member.View()
	replaced, err := predecessors(v, a, time.Now())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), admitTimeout) // see repair.NoteVacancy
	defer cancel()
	id := config.MemberID(a.PeerURLs, rand.Text())
	place := &wirePlace{ClusterID: s.o.Member.ClusterID(), MemberID: id}
	r := membership.Replacement{New: id, PeerURLs: a.PeerURLs, Vacated: func() error {
		if place.Replaces != 0 {
			old := peer.Member{ID: place.Replaces, Name: a.Name, PeerURLs: a.PeerURLs}
			vacancy := rules.Vacancy{Old: old, New: id, Since: host.Now().UTC()}
			if _, err := s.o.Member.Do(ctx, repair.NoteVacancy(vacancy)); err != nil {
				return err
			}
		}
		return s.write(ctx, v, claimTable, a.key(), claim{id, a.PeerURLs, time.Now().UTC()})
	}}
	var where []string
	for _, m := range replaced {
		r.Old, where = append(r.Old, m.ID), append(where, fmt.Sprintf("member %x at %s", m.ID, strings.Join(m.PeerURLs, ",")))
		if m.Started() {
			place.Replaces = m.ID
		}
	}
	switch err := s.o.Member.Replace(ctx, r); {
	case errors.Is(err, membership.ErrMemberAnswers):
		return nil, refuse(http.StatusConflict, "the name %q or its address is in use: %s is running and answers. "+
			"Give this machine another --name, or stop that member to replace it", a.Name, strings.Join(where, " or "))
	case errors.Is(err, membership.ErrTooManyMembers):
		return nil, refuse(http.StatusConflict, "%v", err)
	case err != nil:
		return nil, err
	}
	s.forgetClaims(ctx)
	for _, m := range s.o.Member.View().Members() {
		if m.ID != id {
			place.Others = append(place.Others, wireMember{m.ID, m.PeerURLs})
		}
	}
	return place, nil
}

// predecessors returns the members whose place an applicant wants: the one with its name, and one
// that never started at its address.
func predecessors(v *store.View, a application, now time.Time) (found []store.Member, err error) {
	var claimed uint64 // the member that has the name, and may not have published it
	for key, c := range each[claim](v, claimTable) {
		sameName, sameURL := key == a.key(), a.sharesURL(c.PeerURLs)
		if m, _ := v.Member(c.ID); m.Name != "" || v.Removed(c.ID) {
			continue
		}
		if sameName != sameURL && now.Sub(c.At).Abs() < startTime {
			return nil, refuse(http.StatusServiceUnavailable, "another machine with this name or address is joining")
		}
		if sameName {
			claimed = c.ID
		}
	}
	for _, m := range v.Members() {
		switch sameURL := a.sharesURL(m.PeerURLs); {
		case m.Name == a.Name, m.ID == claimed, sameURL && m.Name == "":
			found = append(found, m)
		case sameURL:
			return nil, refuse(http.StatusConflict, "the member %q has the peer URL %s. To take its place, start with --name %s; "+
				"or remove it with `pando member remove %x`", m.Name, strings.Join(m.PeerURLs, ","), m.Name, m.ID)
		}
	}
	return found, nil
}

// forgetClaims removes the claims of members that are gone. What fails is left to the next call.
func (s *Service) forgetClaims(ctx context.Context) {
	v := s.o.Member.View()
	for key, c := range each[claim](v, claimTable) {
		if _, isMember := v.Member(c.ID); !isMember && time.Since(c.At) > claimTime {
			index := claimTable.index(v, key)
			_, _ = s.o.Member.Do(ctx, store.Command{Method: store.MethodDelete, Path: claimTable.path() + "/" + key, PrevIndex: index})
		}
	}
}
