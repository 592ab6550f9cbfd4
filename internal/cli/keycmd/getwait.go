package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pando/client"
	"pando/internal/cli/session"
	"pando/internal/cli/v3conn"
	"pando/internal/wait"
)

// ErrStillMissing is part of the error of a `get --wait` that ends before its key exists.
var ErrStillMissing = errors.New("the key does not exist")

// keyWaiter is one call of `get --wait`. It outlasts starts, restarts and elections.
type keyWaiter struct {
	s       *session.Session
	client  *client.Client
	key     string
	options client.GetOptions

	synced  bool   // a server has answered the request for the members
	missing bool   // the last response said that the key does not exist
	told    string // the last failure that was printed
}

func getWaiting(ctx context.Context, s *session.Session, words []string, o client.GetOptions) (err error) {
	w := keyWaiter{s: s, options: o}
	if w.key, err = s.KeyArg(words); err != nil {
		return err
	}
	if w.client, err = s.NewClient(); err != nil {
		return err
	}
	defer s.HintAtOtherAPI(ctx, w.client, session.Target{Key: w.key})(&err)
	for {
		r, err := w.attempt(ctx)
		switch {
		case err == nil:
			return printValue(s.Console, r)
		case ctx.Err() != nil && w.missing:
			return fmt.Errorf("%s: %w, and %w", s.FormatKey(w.key), ErrStillMissing, context.Cause(ctx))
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
		w.synced = w.s.Sync(ctx, w.client) == nil // the read reports a failure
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
	case client.IsCode(err, client.CodeNotFile), err == nil && w.s.Format != "simple":
		return w.client.Get(ctx, w.key, w.options) // for the whole node
	}
	return r, err
}

// mayPass reports whether a failure is an outage, and not a mistake in the command line.
func mayPass(failed error) bool {
	if none, ok := errors.AsType[*client.UnavailableError](failed); ok {
		return slices.ContainsFunc(none.Failures, func(err error) bool { return !session.WantsCertificate(err) })
	}
	return errors.As(failed, new(*client.Error)) && !client.IsRefusal(failed)
}

// prepareRetry returns an error if waiting cannot cure a failure.
func (w *keyWaiter) prepareRetry(ctx context.Context, failed error) (err error) {
	switch {
	case client.IsCode(failed, client.CodeKeyNotFound):
	case w.s.LocalMemberHasStarted():
		w.synced = false
		w.client, err = w.s.NewClient()
	case !mayPass(failed):
		return failed
	case w.s.Describe(failed) != w.told:
		w.told = w.s.Describe(failed)
		fmt.Fprintln(w.s.Err, "trying again:", w.told)
		if hint := cmp.Or(w.s.HintAtServerVariable(failed), w.s.HintAtTLS(ctx, failed)); hint != "" {
			fmt.Fprintln(w.s.Err, hint)
		}
	}
	return err
}
