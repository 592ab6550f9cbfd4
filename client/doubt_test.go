package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"pando/client"
	"pando/internal/network/endpoint"
)

func TestUnknownOutcomes(t *testing.T) {
	ctx := endpoint.TrackDoubt(t.Context(), new(atomic.Bool))
	for name, row := range map[string]struct {
		answer  behaviour
		unknown bool
	}{
		"the server gives up": {status(500), true},
		"a proxy gives up":    {status(504), true},
		"no answer":           {cuts, true},
		"half an answer":      {func(w http.ResponseWriter) { io.WriteString(w, found[:20]) }, true},
		"not taken":           {status(503), false},
		"refused":             {status(412), false},
	} {
		url, _ := fakeEndpoint(t, row.answer)
		c, _ := client.New(client.Config{Endpoints: []string{url}, Timeout: time.Minute})
		_, set := c.Set(ctx, "/k", "v", client.SetOptions{})
		_, txn := c.Txn(ctx, client.Op{Method: "PUT", Key: "/k"})
		_, member := c.AddMember(ctx, nil)
		for i, err := range []error{set, txn, member} {
			if errors.Is(err, client.ErrUnknownOutcome) != row.unknown {
				t.Errorf("%s, write %d: %v", name, i, err)
			}
		}
		if _, err := c.Get(ctx, "/k", client.GetOptions{}); errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("%s: a read has an unknown outcome", name)
		}
	}
}

func TestACanceledWriteHasAnUnknownOutcome(t *testing.T) {
	ctx, cancel := context.WithCancel(endpoint.TrackDoubt(t.Context(), new(atomic.Bool)))
	defer cancel()
	url, _ := fakeEndpoint(t, func(http.ResponseWriter) {
		cancel()
		<-t.Context().Done()
	})
	c, _ := client.New(client.Config{Endpoints: []string{url}, Timeout: time.Minute})
	err := c.RemoveUser(ctx, "u")
	if !errors.Is(err, client.ErrUnknownOutcome) || !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestOtherProgramsGetTheServersErrorUnwrapped(t *testing.T) {
	url, _ := fakeEndpoint(t, status(500))
	c, _ := client.New(client.Config{Endpoints: []string{url}, Timeout: time.Minute})
	_, err := c.Set(t.Context(), "/k", "v", client.SetOptions{})
	if _, plain := err.(*client.Error); !plain {
		t.Errorf("the error is a %T", err)
	}
}
