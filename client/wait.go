package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"pando/internal/network/endpoint"
)

const rawPath = "/v2/raw"

// ErrNoWait is the error of Wait if the server is etcd, or a Pando before 1.4.
var ErrNoWait = errors.New("waiting for a key needs pando 1.4 or later: this server has no " + rawPath)

// WaitOptions say what Wait waits for. The zero value waits until the key exists.
type WaitOptions struct {
	// Known is the ModifiedIndex of the value that the caller has. Wait returns when the key has
	// another one. If the key is gone, the error is CodeKeyNotFound.
	Known  uint64
	Quorum bool // begin with a linearizable read
}

// Wait returns the value of a key as soon as there is one that the caller does not know. It follows
// the key's state, so it may skip values, and never fails with CodeCleared. The Node has only Key,
// Value and ModifiedIndex.
//
// If a member stops, hangs or is cut off, Wait continues at the next endpoint. After an
// *UnavailableError the caller can repeat the call with the same options.
func (c *Client) Wait(ctx context.Context, key string, o WaitOptions) (*Response, error) {
	key = endpoint.KeyName(key)
	r := request{
		method: http.MethodGet, path: pathBelow(rawPath, key), recent: true,
		query: url.Values{
			"wait": {"true"}, "quorum": {strconv.FormatBool(o.Quorum)},
			// A member that is silent for longer than this hangs.
			"waitTimeout": {strconv.FormatInt(seconds(bookmarkEvery), 10)},
		},
		patience: c.maxSilence(),
	}
	if o.Known != 0 {
		r.knownTag = `"` + strconv.FormatUint(o.Known, 10) + `"`
	}
	for {
		resp, err := c.do(ctx, r)
		if err != nil {
			return nil, err
		}
		if resp.StatusCode == http.StatusOK {
			return readValue(resp, key)
		}
		err = readError(resp)
		refused, _ := errors.AsType[*Error](err)
		switch {
		case resp.StatusCode == http.StatusNotModified:
		case o.Known == 0 && IsCode(err, CodeKeyNotFound):
		case refused != nil && refused.Message == "404 page not found":
			return nil, ErrNoWait
		default:
			return nil, err
		}
	}
}

// readValue reads a response with the bare value of a key, and closes it.
func readValue(resp *reply, key string) (*Response, error) {
	defer resp.Close()
	tag := strings.Trim(strings.TrimPrefix(resp.Header.Get("ETag"), "W/"), `"`)
	modified, err := strconv.ParseUint(tag, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("client: the value of %s came without its index in an ETag", key)
	}
	var value strings.Builder
	if _, err := io.Copy(&value, resp); err != nil {
		return nil, &UnavailableError{Failures: []error{err}}
	}
	r := &Response{Action: "get", Node: &Node{Key: key, Value: value.String(), ModifiedIndex: modified}}
	r.Index, _ = strconv.ParseUint(resp.Header.Get("X-Etcd-Index"), 10, 64) // 0: the server does not say
	return r, nil
}
