package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// HistoryOptions say which records History asks for.
type HistoryOptions struct {
	Key       string // "": all records of both APIs, with those about users, roles, members and shares
	V3        bool   // Key is one of the v3 API
	Recursive bool   // also the keys below Key
	// Since is a time in RFC 3339, or a duration such as "90m" before the server's now. "": any time.
	Since string
	Last  int // only so many of the newest, 1000 at most; 0: all
	// NoRefusals omits the refused requests, so that they do not count towards Last.
	NoRefusals bool
}

// Record is a change or a refused request. docs/reference/history.md explains the fields.
type Record struct {
	Time    time.Time `json:"time"`
	API     string    `json:"api"`
	Action  string    `json:"action"`
	Key     string    `json:"key"`
	Index   uint64    `json:"index"`
	User    string    `json:"user"`
	Address string    `json:"address"`
	Member  string    `json:"member"`

	Request       string `json:"request,omitempty"` // that was refused
	Recursive     bool   `json:"recursive,omitempty"`
	RangeEnd      string `json:"rangeEnd,omitempty"`
	Count         uint64 `json:"count,omitempty"`
	Detail        string `json:"detail,omitempty"`
	ForwardedFor  string `json:"forwardedFor,omitempty"`
	UnknownClient bool   `json:"unknownClient,omitempty"`
	Truncated     bool   `json:"truncated,omitempty"`
	// Key64 and RangeEnd64 have the exact bytes of what is not UTF-8.
	Key64      []byte `json:"key64,omitempty"`
	RangeEnd64 []byte `json:"rangeEnd64,omitempty"`
}

// Gap says what a history or a list of clients lacks.
type Gap struct {
	Member  string `json:"member,omitempty"` // if it is about one
	Message string `json:"message"`
}

// History calls take for each record that the members have, oldest first. A long history takes long,
// so only ctx limits the wait.
func (c *Client) History(ctx context.Context, o HistoryOptions, take func(Record) error) (gaps []Gap, err error) {
	query := url.Values{}
	if o.Key != "" {
		query = url.Values{"key": {o.Key}, "recursive": {strconv.FormatBool(o.Recursive)}}
	}
	if o.V3 {
		query.Set("api", "v3")
	}
	if o.Since != "" {
		query.Set("since", o.Since)
	}
	if o.Last > 0 {
		query.Set("last", strconv.Itoa(o.Last))
	}
	if o.NoRefusals {
		query.Set("refused", "false")
	}
	resp, err := c.do(ctx, request{method: http.MethodGet, path: "/v2/history", query: query, watch: true, recent: true})
	if err != nil {
		return nil, err
	}
	if !succeeded(resp.StatusCode) {
		return nil, readError(resp)
	}
	defer resp.Close()
	answer := json.NewDecoder(resp.Body)
	if err := expectTokens(answer, json.Delim('{'), "records", json.Delim('[')); err != nil {
		return nil, err
	}
	for answer.More() {
		var r Record
		if err := answer.Decode(&r); err != nil {
			return nil, fmt.Errorf("client: the history is incomplete: %w", err)
		}
		if o.NoRefusals && r.Action == "refused" { // Pando 1.15 ignores the parameter
			continue
		}
		if err := take(r); err != nil {
			return nil, err
		}
	}
	if err := expectTokens(answer, json.Delim(']'), "gaps"); err != nil {
		return nil, err
	}
	err = answer.Decode(&gaps)
	return gaps, err
}

func expectTokens(d *json.Decoder, tokens ...json.Token) error {
	for _, want := range tokens {
		got, err := d.Token()
		if err != nil {
			return fmt.Errorf("client: the history is incomplete: %w", err)
		}
		if got != want {
			return fmt.Errorf("client: the answer is not a history: it has %q in place of %q", fmt.Sprint(got), fmt.Sprint(want))
		}
	}
	return nil
}

// Load is what one client has asked of the cluster in the last ten seconds or so.
type Load struct {
	Address      string `json:"address"`
	User         string `json:"user"`
	API          string `json:"api"`
	Requests     uint64 `json:"requests"`
	Bytes        uint64 `json:"bytes"`   // of requests and answers
	Watches      int64  `json:"watches"` // that are open now
	ForwardedFor string `json:"forwardedFor,omitempty"`

	// Method and Key are those of a recent request, and Watched is the key of an open watch.
	Method  string `json:"method,omitempty"`
	Key     string `json:"key,omitempty"`
	Watched string `json:"watched,omitempty"`
}

// Top lists the busiest clients first. It waits for members that are silent, so only ctx limits it.
func (c *Client) Top(ctx context.Context) (loads []Load, gaps []Gap, err error) {
	var answer struct {
		Clients []Load `json:"clients"`
		Gaps    []Gap  `json:"gaps"`
	}
	err = c.exchange(ctx, request{method: http.MethodGet, path: "/v2/top", watch: true, recent: true}, &answer)
	return answer.Clients, answer.Gaps, err
}
