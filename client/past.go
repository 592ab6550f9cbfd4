package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/internal/network/urls"
)

// At is a moment in the life of a cluster. The zero value is the present.
type At struct{ name, value string }

// AtIndex is the last state whose index is not after the given one.
func AtIndex(index uint64) At { return At{"index", strconv.FormatUint(index, 10)} }

// AtRevision is the last state that is known to be no later than a revision of the v3 API.
func AtRevision(revision uint64) At { return At{"revision", strconv.FormatUint(revision, 10)} }

// AtTime is the state at a time, by the servers' clocks.
func AtTime(t time.Time) At { return At{"time", t.UTC().Format(time.RFC3339Nano)} }

// Ago is the state so long before a request arrives.
func Ago(d time.Duration) At { return At{"ago", d.String()} }

// ErrNoPast is part of the error of a server that cannot read the past: etcd, or Pando 1.0.
var ErrNoPast = errors.New("it cannot read the past: it is etcd, or an earlier release of Pando")

// Past describes the state that a read has found. It is what an undo has to know besides the nodes.
type Past struct {
	Index uint64    `json:"index"`
	Time  time.Time `json:"time"` // when the state was reached; zero if that is not known
	// ExpiresAbove says that a directory above the key has a TTL.
	ExpiresAbove bool `json:"expiresAbove"`
	// Shares are the shared directories at, above and below the key. Timed are the keys in them that
	// expire although their nodes do not say so. Only a recursive read has both; a read of a
	// single key has Timed.
	Shares []string `json:"shares"`
	Timed  []string `json:"timed"`
}

// GetAt is Get at a moment. The Past is set also if the key was not there. Where no member reaches
// back so far, the error has CodeCleared, and the oldest index that one has.
func (c *Client) GetAt(ctx context.Context, key string, at At, o GetOptions) (*Response, *Past, error) {
	var answer struct {
		Response
		Past *Past `json:"past"`
	}
	if err := c.askPast(ctx, pathBelow(pastKeysPath, key), at, o.query(), &answer); err != nil {
		return nil, answer.Past, err
	}
	if answer.Past == nil || answer.Node == nil {
		return nil, nil, fmt.Errorf("%s: %w", urls.WithoutPassword(c.Endpoints()[0]), ErrNoPast)
	}
	answer.Index = answer.Past.Index
	answer.Node.Decode()
	answer.Node.Walk(func(n *Node) {
		if n.Expiration != nil { // a key that was overdue must not pass for a permanent one
			n.TTL = max(n.TTL, 1)
		}
	})
	return &answer.Response, answer.Past, nil
}

// Moment is a state of both APIs.
type Moment struct {
	Index    uint64    `json:"index"`
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time"` // when it was reached
	// Shared says that the directory which was asked about is shared now, or has a shared one below it.
	Shared bool `json:"shared"`
	// EverShared says that the member remembers a share of any directory, which may have ended.
	EverShared bool `json:"everShared"`
}

// Moment finds the state at a time, or the present one. It needs no login, and works where the v2
// API is off.
func (c *Client) Moment(ctx context.Context, at At, dir string) (m Moment, err error) {
	err = c.askPast(ctx, momentPath, at, url.Values{"dir": {dir}}, &m)
	if err == nil && m.Revision == 0 && at != (At{}) { // to the v3 API that would be the present
		err = fmt.Errorf("%s: %w", urls.WithoutPassword(c.Endpoints()[0]), ErrNoPast)
	}
	return m, err
}

const momentPath = "/v2/past"

// replayTime is how long a member may take to begin an answer about the past.
const replayTime = time.Minute

// askPast asks one endpoint after the other, because each member has a past of its own. It decodes
// the answer that counts, also if that is an error.
func (c *Client) askPast(ctx context.Context, path string, at At, query url.Values, answer any) error {
	if at.name != "" {
		query.Set(at.name, at.value)
	}
	r := request{method: http.MethodGet, path: path, query: query, patience: replayTime}
	// Any member knows the present moment at once, so no hung or absent member may hold that up.
	anyMember := path == momentPath && at == (At{})
	if anyMember {
		r.patience = 0
	}
	var furthest *Error
	var unable, absent error
	var failures []error
	for _, endpoint := range c.targets() {
		resp, _, err := c.try(ctx, endpoint, r)
		if err == nil {
			err = decodePast(resp, answer)
		}
		switch refused, _ := errors.AsType[*Error](err); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, ErrNoPast) && anyMember:
			return err
		case errors.Is(err, ErrNoPast):
			unable = err
		case err == nil, IsRefusal(err) && refused.Code != CodeCleared:
			c.answered(endpoint.url)
			return err
		case refused == nil || refused.Code != CodeCleared:
			failures = append(failures, err)
			if !c.isDefault(endpoint) {
				absent = cmp.Or(absent, err)
			}
		case furthest == nil || refused.Index < furthest.Index:
			furthest = refused
			furthest.Message = "No state that old is kept" // the message of this code is about watches
		}
	}
	switch {
	case furthest != nil && absent != nil:
		return fmt.Errorf("%w; a member that has not answered may reach further: %v", furthest, absent)
	case furthest != nil:
		return furthest
	case failures != nil:
		return &UnavailableError{Failures: failures}
	}
	return unable
}

// isDefault reports whether an endpoint is only a guess at a port of the local server. If nothing
// answers there, no member is missing.
func (c *Client) isDefault(endpoint target) bool {
	return endpoint.spare == nil && slices.Equal(c.cfg.Endpoints, DefaultEndpoints) &&
		slices.Contains(DefaultEndpoints, endpoint.url)
}

func decodePast(resp *reply, answer any) error {
	err := resp.decode(answer)
	refused, ok := errors.AsType[*Error](err)
	switch {
	case !ok:
	case refused.Code == CodeKeyNotFound, refused.Code == CodeNotDir:
		_ = json.Unmarshal(resp.refusal, answer) // readError has decoded it
	case refused.Status == http.StatusNotFound && !strings.Contains(refused.Message, "the v2 API is off"):
		return fmt.Errorf("%s: %w", urls.WithoutPassword(resp.endpoint), ErrNoPast)
	}
	return err
}
