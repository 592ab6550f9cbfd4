package clients

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"pando/test/harness/cluster/history"
	"pando/test/harness/keys"
)

const rawRoute = "/v2/raw"

// askRaw is ask for the key of an operation at /v2/raw. It puts a bare value into a Node.
func (s *session) askRaw(ctx context.Context, method string, o *history.Op, query string) (*keys.Answer, error) {
	a, err := s.ask(ctx, method, rawRoute+o.Key+"?"+query, o.Value)
	if err != nil || method != http.MethodGet || a.Status != http.StatusOK {
		return a, err
	}
	index, _ := strconv.ParseUint(strings.Trim(a.Header.Get("ETag"), `"`), 10, 64) // the checker refuses 0
	a.Event = keys.Event{Node: &keys.Node{Key: o.Key, Value: string(a.Body), ModifiedIndex: index}}
	return a, nil
}

// bareValue reads by /v2/raw, with a query.
func bareValue(query string) func(*session, context.Context, *history.Op) error {
	return func(s *session, ctx context.Context, o *history.Op) error {
		a, err := s.askRaw(ctx, http.MethodGet, o, query)
		if err != nil {
			return err
		}
		if a.Node == nil && a.ErrorCode != codeNotFound {
			return errors.New(a.String())
		}
		place(o, a.Header)
		show(o, a.Node)
		return nil
	}
}

// errNoRaw says that /v2/raw does not offer an operation, or that the server lacks the route.
var errNoRaw = errors.New("not by /v2/raw")

// tryRaw asks for an operation of a load by /v2/raw.
func (s *session) tryRaw(ctx context.Context, o *history.Op) (*keys.Answer, error) {
	method, query := http.MethodPut, url.Values{}
	switch o.Kind {
	case history.Get:
		method = http.MethodGet
		query.Set("quorum", "true")
	case history.CAS:
		query.Set("prevValue", o.Prev)
	case history.Put:
	default:
		return nil, errNoRaw
	}
	if o.TTL > 0 {
		query.Set("ttl", fmt.Sprint(o.TTL.Seconds()))
	}
	a, err := s.askRaw(ctx, method, o, query.Encode())
	if err == nil && a.Status == http.StatusNotFound && a.ErrorCode == 0 {
		return nil, errNoRaw
	}
	return a, err
}
