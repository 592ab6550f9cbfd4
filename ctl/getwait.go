package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/host/wait"
)

var errStillMissing = errors.New("the key does not exist")

// keyWaiter is one call of `get --wait`. It outlasts starts, restarts and elections.
type keyWaiter struct {
	*session
	client  *client.Client
	key     string
	options client.GetOptions

	synced  bool   // a server has answered the request for the members
	missing bool   // the last response said that the key does not exist
	told    string // the last failure that was printed
}

func (s *session) getWaiting(ctx context.Context, words []string, o client.GetOptions) (err error) {
	w := keyWaiter{session: s, options: o}
	if w.key, err = s.oneKey(words); err != nil {
		return err
	}
	if w.client, err = s.newClient(); err != nil {
		return err
	}
	defer s.hint(ctx, w.client, target{key: w.key})(&err)
	for {
		r, err := w.attempt(ctx)
		switch {
		case err == nil:
			return s.printValue(r)
		case ctx.Err() != nil && w.missing:
			return fmt.Errorf("%s: %w, and %w", s.shown(w.key), errStillMissing, context.Cause(ctx))
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		if err := w.prepareRetry(ctx, err); err != nil {
			return err
		}
		wait.Sleep(ctx, time.Second) // the next attempt notices the end of ctx
	}
}

// attempt waits for the key until the server fails. A server that cannot wait is only read.
func (w *keyWaiter) attempt(ctx context.Context) (*client.Response, error) {
	if !w.synced {
		w.synced = w.sync(ctx, w.client) == nil // the read reports a failure
	}
	r, readErr := w.client.Get(ctx, w.key, w.options)
	if readErr == nil || ctx.Err() != nil {
		return r, readErr
	}
	w.missing = client.IsCode(readErr, client.CodeKeyNotFound)
	if v3conn.Unavailable(readErr) {
		return nil, readErr
	}
	r, err := w.client.Wait(ctx, w.key, client.WaitOptions{Quorum: w.options.Quorum})
	response, _ := errors.AsType[*client.Error](err)
	fromGateway := response != nil && response.Code == 0
	switch {
	case errors.Is(err, client.ErrNoWait), fromGateway, w.missing && v3conn.Unavailable(err):
		return nil, readErr // if the failure lasts, the next read reports it
	case client.IsCode(err, client.CodeNotFile), err == nil && w.output != "simple":
		return w.client.Get(ctx, w.key, w.options) // for the whole node
	}
	return r, err
}

// mayPass reports whether a failure is an outage, and not a mistake in the command line.
func mayPass(failed error) bool {
	if none, ok := errors.AsType[*client.UnavailableError](failed); ok {
		return slices.ContainsFunc(none.Failures, func(err error) bool { return !wantsCertificate(err) })
	}
	return errors.As(failed, new(*client.Error)) && !client.IsRefusal(failed)
}

// prepareRetry returns an error if waiting cannot cure a failure.
func (w *keyWaiter) prepareRetry(ctx context.Context, failed error) (err error) {
	switch {
	case client.IsCode(failed, client.CodeKeyNotFound):
	case w.localMemberHasStarted():
		w.synced = false
		w.client, err = w.newClient()
	case !mayPass(failed):
		return failed
	case w.describe(failed) != w.told:
		w.told = w.describe(failed)
		fmt.Fprintln(w.err, "trying again:", w.told)
		if hint := cmp.Or(w.hintAtServerVariable(failed), w.hintAtTLS(ctx, failed)); hint != "" {
			fmt.Fprintln(w.err, hint)
		}
	}
	return err
}
