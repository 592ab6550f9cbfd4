package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Client asks peer ports. Each call uses a new connection, and lasts no longer than its context.
type Client struct {
	HTTP *http.Client
	// OwnKey is the public key of a member that shares its certificate with nobody, or nil. It
	// identifies a twin that runs a release without greetings.
	OwnKey []byte
}

// Members reads /members, which every etcd and every release has.
func (c Client) Members(ctx context.Context, url string) (Reply, error) {
	r := Reply{Sighting: Sighting{At: url}}
	resp, err := c.call(ctx, http.MethodGet, url+"/members", nil, &r.Members)
	if err != nil {
		return r, err
	}
	if r.Cluster, err = strconv.ParseUint(resp.Header.Get("X-Etcd-Cluster-Id"), 16, 64); err != nil {
		return r, fmt.Errorf("%s/members names no cluster: %w", url, err)
	}
	return r, nil
}

// Greet sends a greeting. If the port answers something else, it falls back on Members.
func (c Client) Greet(ctx context.Context, url string, g Greeting) (r Reply, err error) {
	body, _ := json.Marshal(g) // numbers and strings
	resp, err := c.call(ctx, http.MethodPost, url+GreetingPath, body, &r)
	if r.At = url; resp == nil || resp.StatusCode == http.StatusOK {
		return r, err
	}
	r, err = c.Members(ctx, url)
	r.Starting = resp.StatusCode == http.StatusServiceUnavailable
	if resp.StatusCode == http.StatusNotFound && c.hasOwnKey(resp.TLS) {
		r.Member, r.Active = g.Member, true
	}
	return r, err
}

func (c Client) hasOwnKey(other *tls.ConnectionState) bool {
	return other != nil && len(other.PeerCertificates) > 0 &&
		bytes.Equal(other.PeerCertificates[0].RawSubjectPublicKeyInfo, c.OwnKey)
}

// call decodes the body of a 200. It returns the response, closed, whenever there was one.
func (c Client) call(ctx context.Context, method, url string, body []byte, answer any) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Close = true
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return resp, fmt.Errorf("%s: %s", url, resp.Status)
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, MaxBody)).Decode(answer); err != nil {
		return resp, fmt.Errorf("%s: %w", url, err)
	}
	return resp, nil
}

// GreetAll sends one greeting to all the URLs, and returns the replies that come in time.
func (c Client) GreetAll(ctx context.Context, timeout time.Duration, urls []string, g Greeting) []Reply {
	return slices.Collect(All(ctx, timeout, urls, func(ctx context.Context, url string) (Reply, error) {
		return c.Greet(ctx, url, g)
	}))
}

// maxURLs bounds the URLs of one call of All.
const maxURLs = 128

// All asks each URL once, all at the same time, and yields the answers as they come. Failures are
// left out. No question is under way any more when the loop has ended.
func All[A any](ctx context.Context, timeout time.Duration, urls []string, ask func(context.Context, string) (A, error)) iter.Seq[A] {
	urls = slices.Compact(slices.Sorted(slices.Values(urls)))
	urls = urls[:min(len(urls), maxURLs)]
	return func(yield func(A) bool) {
		var asking sync.WaitGroup
		defer asking.Wait()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		answers := make(chan *A, len(urls)) // one for each URL; nil after a failure
		for _, url := range urls {
			asking.Go(func() {
				if a, err := ask(ctx, url); err == nil {
					answers <- &a
				} else {
					answers <- nil
				}
			})
		}
		for range urls {
			if a := <-answers; a != nil && !yield(*a) {
				return
			}
		}
	}
}
