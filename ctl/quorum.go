package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"pando/client"
)

// mayLackQuorum reports whether a member was reached, and could not do what it was asked for.
func mayLackQuorum(err error) bool {
	var refused *client.Error
	return errors.Is(err, client.ErrUnknownOutcome) || errors.As(err, &refused) && refused.Status >= http.StatusInternalServerError
}

// explainQuorum says so if fewer than a majority of the members answer, and is silent otherwise.
func (s *session) explainQuorum(ctx context.Context) {
	endpoints, err := s.findEndpoints()
	if err != nil {
		return
	}
	members, err := s.membersAt(ctx, endpoints)
	if err != nil {
		return
	}
	var answering atomic.Int64
	var asking sync.WaitGroup
	for _, m := range members {
		asking.Go(func() {
			if _, err := s.membersAt(ctx, m.ClientURLs); err == nil {
				answering.Add(1)
			}
		})
	}
	asking.Wait()
	// With none, it is more likely that the advertised URLs cannot be reached from here.
	if n, majority := int(answering.Load()), len(members)/2+1; n > 0 && n < majority {
		fmt.Fprintf(s.err, "Only %d of %d members can be reached, and the cluster needs %d. Start the others; `pando cluster-health` names them.\n"+
			"If they are lost for good, see \"When most members are lost\" in docs/clustering.md.\n", n, len(members), majority)
	}
}

// membersAt needs no leader and no password, so nobody is asked for one again.
func (s *session) membersAt(ctx context.Context, endpoints []string) ([]client.Member, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("the member has never started")
	}
	certificates, err := s.tls()
	if err != nil {
		return nil, err
	}
	c, err := client.New(client.Config{Endpoints: endpoints, TLS: certificates, Timeout: s.timeout})
	if err != nil {
		return nil, err
	}
	return c.Members(ctx)
}
