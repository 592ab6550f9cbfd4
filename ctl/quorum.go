package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"pando/client"
)

// mayLackQuorum reports whether a member was reached, and could not do what it was asked for.
func mayLackQuorum(err error) bool {
	var refused *client.Error
	return errors.Is(err, client.ErrUnknownOutcome) || errors.As(err, &refused) && refused.Status >= http.StatusInternalServerError
}

// explainQuorum says who is missing if fewer than a majority of the voters answer, and returns "" otherwise.
func (s *session) explainQuorum(ctx context.Context) string {
	r, err := s.anonymousRoster(ctx)
	if err != nil {
		return ""
	}
	members := r.members
	answers := make([]bool, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			_, err := r.ask.Find(ctx, m.ClientURLs, r.origin.Peer(m.ID))
			answers[i] = err == nil
		})
	}
	asking.Wait()
	if slices.Contains(answers, true) { // else it is more likely that the advertised URLs cannot be reached from here
		return whoIsMissing(members, answers)
	}
	return ""
}

// whoIsMissing returns "" if most voters answer.
func whoIsMissing(members []client.Member, answers []bool) string {
	voters, what := 0, "members"
	var missing []string
	for i, m := range members {
		if m.Role != "" {
			what = "voting members"
			continue
		}
		if voters++; !answers[i] {
			missing = append(missing, fmt.Sprintf("%s (%s)", cmp.Or(m.Name, strings.Join(m.PeerURLs, ",")), m.ID))
		}
	}
	there, needed := voters-len(missing), voters/2+1
	if there >= needed {
		return ""
	}
	slices.Sort(missing)
	return fmt.Sprintf("Only %d of %d %s can be reached, and the cluster needs %d. Missing: %s.\n"+
		"Start them, or check the network: they may still serve other clients. "+
		"Use --force-new-cluster only once you have seen that their machines are off: "+
		"see \"When most members are lost\" in docs/clustering.md.", there, voters, what, needed, strings.Join(missing, ", "))
}

// anonymousRoster needs no password, so nobody is asked for one again.
func (s *session) anonymousRoster(ctx context.Context) (roster, error) {
	endpoints, err := s.findEndpoints()
	if err != nil {
		return roster{}, err
	}
	certificates, err := s.tlsFor(endpoints)
	if err != nil {
		return roster{}, err
	}
	c, err := client.New(client.Config{Endpoints: endpoints, TLS: certificates, Timeout: s.timeout})
	if err != nil {
		return roster{}, err
	}
	return readRoster(ctx, c)
}
