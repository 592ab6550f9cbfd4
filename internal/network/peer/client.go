package peer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"pando/internal/network/admission"
	"pando/internal/wait"
)

// Client asks peer ports. It assumes nothing about who answers. A call lasts no longer than its context.
type Client struct {
	HTTP *http.Client
	// Election is the member's election timeout, or 0.
	Election time.Duration
}

// DialTimeout is how long connecting to a member may take, with the lookup of its name, as in etcd.
func DialTimeout(election time.Duration) time.Duration { return time.Second + election }

// Limit adapts the time limit of a call to the distance between the members.
func (c Client) Limit(usual time.Duration) time.Duration { return wait.Stretch(usual, c.Election) }

// Members reads /members, which every etcd and every release has.
func (c Client) Members(ctx context.Context, url string) (Reply, error) {
	r := Reply{At: url}
	resp, err := c.Get(ctx, "/members", &r.Members, url)
	if err != nil {
		return r, err
	}
	r.Cluster = admission.ClusterOf(resp.Response)
	if r.Cluster == 0 {
		return r, fmt.Errorf("%s/members names no cluster", url)
	}
	return r, nil
}

// CheckPort returns an error unless a member of the cluster has the URL. It is for questions whose responses
// name no cluster, such as /version.
func (c Client) CheckPort(ctx context.Context, cluster uint64, url string) error {
	resp, err := c.Send(ctx, Request{Method: http.MethodGet, Path: "/members"}, url)
	if err != nil {
		return err
	}
	return admission.CheckResponder(cluster, resp.Response)
}

// Greet sends a greeting. If the port answers something else, it falls back on Members.
func (c Client) Greet(ctx context.Context, url string, g Greeting) (r Reply, err error) {
	resp, err := c.Post(ctx, GreetingPath, g, &r, url)
	if resp == nil {
		return r, err
	}
	if err == nil && r.Cluster != 0 {
		r.At = url
		return r, nil
	}
	r, err = c.Members(ctx, url)
	r.Starting = resp.StatusCode == http.StatusServiceUnavailable
	return r, err
}

// Request is a call to a peer port.
type Request struct {
	Method, Path string
	Header       http.Header
	Body         []byte
	MaxAnswer    int64 // in bytes; 0 is 1 MiB
}

// Response is what came back. Its Body has been read into Text, and closed.
type Response struct {
	*http.Response
	Text []byte
	url  string
}

// Decode reads the JSON of a 200. Any other status is an error.
func (r *Response) Decode(into any) error {
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", r.url, r.Status)
	}
	if err := json.Unmarshal(r.Text, into); err != nil {
		return fmt.Errorf("%s: %w", r.url, err)
	}
	return nil
}

// Send tries the URLs of one peer port until one answers.
func (c Client) Send(ctx context.Context, r Request, urls ...string) (resp *Response, err error) {
	err = errors.New("the member has no known peer URL")
	for _, url := range urls {
		if resp, err = c.send(ctx, r, url+r.Path); err == nil {
			break
		}
	}
	return resp, err
}

func (c Client) send(ctx context.Context, r Request, url string) (*Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, url, bytes.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, r.Header)
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, cmp.Or(r.MaxAnswer, 1<<20)))
	return &Response{resp, text, url}, err
}

// Get decodes the JSON at a path.
func (c Client) Get(ctx context.Context, path string, into any, urls ...string) (*Response, error) {
	resp, err := c.Send(ctx, Request{Method: http.MethodGet, Path: path}, urls...)
	if err != nil {
		return nil, err
	}
	return resp, resp.Decode(into)
}

// Post is Get with a question, which holds only numbers and strings.
func (c Client) Post(ctx context.Context, path string, question, into any, url string) (*Response, error) {
	body, _ := json.Marshal(question)
	header := http.Header{"Content-Type": {"application/json"}}
	resp, err := c.Send(ctx, Request{Method: http.MethodPost, Path: path, Header: header, Body: body}, url)
	if err != nil {
		return nil, err
	}
	return resp, resp.Decode(into)
}

// GreetAll sends one greeting to all the URLs, and returns the replies that come within Limit(timeout).
func (c Client) GreetAll(ctx context.Context, timeout time.Duration, urls []string, g Greeting) []Reply {
	return slices.Collect(All(ctx, c.Limit(timeout), urls, func(ctx context.Context, url string) (Reply, error) {
		return c.Greet(ctx, url, g)
	}))
}
