package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
	"pando/internal/network/urls"
)

// DefaultEndpoints are where a server listens unless it is told otherwise.
var DefaultEndpoints = []string{"http://127.0.0.1:2379", "http://127.0.0.1:4001"}

const (
	// DefaultTimeout is how long an endpoint may take to begin its answer.
	DefaultTimeout = 5 * time.Second
	// startMargin is the part of the timeout that a starting member may need before it reads a request.
	startMargin = 1500 * time.Millisecond
	// maxErrorBytes is how much of an answer is read that is no document of the API.
	maxErrorBytes = 64 << 10
)

// Config says where a cluster is and who asks.
type Config struct {
	// Endpoints are client URLs of members, or of proxies. None: DefaultEndpoints. "host:port" stands
	// for http://host:port. unix://FILE is a unix socket, and unixs://FILE one with TLS.
	Endpoints []string
	// Username and Password are sent with each request if there is a name. An endpoint with its own,
	// as in http://NAME:PASSWORD@HOST:PORT, is sent only those.
	Username, Password string
	// TLS is for https endpoints. nil: the authorities of the system, no certificate.
	TLS *tls.Config
	// Timeout is how long an endpoint may take, from the connection to the first byte of its answer,
	// before another one is tried. 0: DefaultTimeout. A watch, and a response that has begun, may be
	// silent for 30 seconds longer.
	Timeout time.Duration
	// Trace, if any, is told of each request before it is sent, with its body.
	Trace func(method, url, body string)
}

// Client is a cluster as its clients see it.
type Client struct {
	cfg  Config
	http *http.Client
	// served has a key for each route, such as "keys", at which a member has responded.
	served *sync.Map

	mu        sync.Mutex
	endpoints []string // the one that answered last comes first
	// spares are the endpoints that Sync has added.
	spares map[string]target
}

// target is an endpoint with what a request to it needs.
type target struct {
	url   string
	login *url.Userinfo   // without a name: none
	spare *identity.Spare // nil if the caller has named the endpoint
}

// targets returns the endpoints in the order in which they are tried.
func (c *Client) targets() []target {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]target, len(c.endpoints))
	for i, endpoint := range c.endpoints {
		if all[i] = c.spares[endpoint]; all[i].spare != nil {
			continue
		}
		all[i] = target{url: endpoint, login: url.UserPassword(c.cfg.Username, c.cfg.Password)}
		if u, err := url.Parse(endpoint); err == nil && u.User != nil {
			all[i].login = u.User
		}
	}
	return all
}

// New checks the configuration. Nothing is asked of the cluster yet.
func New(cfg Config) (*Client, error) {
	if len(cfg.Endpoints) == 0 {
		cfg.Endpoints = DefaultEndpoints
	}
	if cfg.Timeout <= 0 {
		cfg.Timeout = DefaultTimeout
	}
	c := &Client{cfg: cfg, served: new(sync.Map)}
	if err := c.SetEndpoints(cfg.Endpoints); err != nil {
		return nil, err
	}
	transport := endpoint.NewTransport(endpoint.Options{TLS: cfg.TLS, Timeout: cfg.Timeout})
	c.http = &http.Client{CheckRedirect: endpoint.KeepLogin, Transport: transport}
	return c, nil
}

// Config returns the configuration with its defaults, and the endpoints as they are now. Those that
// Sync has added are left out, because another client would not check them.
func (c *Client) Config() Config {
	cfg := c.cfg
	cfg.Endpoints = nil
	for _, t := range c.targets() {
		if t.spare == nil {
			cfg.Endpoints = append(cfg.Endpoints, t.url)
		}
	}
	return cfg
}

// Endpoints returns the URLs that requests go to, in the order in which they are tried.
func (c *Client) Endpoints() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.endpoints)
}

// SetEndpoints replaces them.
func (c *Client) SetEndpoints(endpoints []string) error {
	all := make([]string, 0, len(endpoints))
	for _, text := range endpoints {
		u, err := parseEndpoint(text)
		if err != nil {
			return err
		}
		if u != "" && !slices.Contains(all, u) {
			all = append(all, u)
		}
	}
	if len(all) == 0 {
		return errors.New("client: no endpoints available")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endpoints, c.spares = all, nil
	return nil
}

// parseEndpoint accepts what people write for an endpoint. Blank ones are nothing.
func parseEndpoint(text string) (string, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return "", nil
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	switch shown := urls.WithoutPassword(text); {
	case shown != text && (err != nil || hidesPassword(u)): // an error may quote any part of the text
		return "", fmt.Errorf("client: the endpoint %s is not a URL; percent-encode special characters in its password", shown)
	case err != nil:
		return "", err
	case endpoint.IsSocket(u) && u.Host+u.Path != "":
	case u.Scheme != "http" && u.Scheme != "https":
		return "", fmt.Errorf("client: an endpoint is http://HOST:PORT or https://HOST:PORT, not %s", shown)
	case u.Host == "":
		return "", fmt.Errorf("client: the endpoint %s names no host", shown)
	}
	u.Path = strings.TrimRight(u.Path, "/")
	return u.String(), nil
}

// hidesPassword reports whether a URL with a password was read as one without. That happens if the
// password has a slash: the user's name is then taken for the host.
func hidesPassword(u *url.URL) bool { return u.User == nil && !endpoint.IsSocket(u) }

// answered moves an endpoint to the front.
func (c *Client) answered(endpoint string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.endpoints, endpoint); i > 0 {
		moved := slices.Concat(c.endpoints[i:i+1], c.endpoints[:i], c.endpoints[i+1:])
		c.endpoints = moved // a new slice: Endpoints' callers keep theirs
	}
}

// failed moves an endpoint to the end. A member with a hung disk may go on answering reads.
func (c *Client) failed(endpoint string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.endpoints, endpoint); i >= 0 {
		c.endpoints = slices.Concat(c.endpoints[:i], c.endpoints[i+1:], c.endpoints[i:i+1])
	}
}

// request is what is asked of whichever endpoint answers.
type request struct {
	method, path string
	query        url.Values
	body         string
	contentType  string
	knownTag     string        // for If-None-Match
	watch        bool          // the answer may take for ever
	patience     time.Duration // for the answer, if that is longer than Config.Timeout
	final        bool          // whatever the first one says that answers counts
	recent       bool          // earlier releases and etcd lack the route, so a 404 counts only from the last one
	probe        bool          // only the arrival of a response matters, not its sender
	reads        bool          // it changes nothing, whatever its method
}

func (r *request) safe() bool {
	return r.reads || r.method == http.MethodGet || r.method == http.MethodHead
}

// reply is an answer whose body has yet to be read.
type reply struct {
	*http.Response
	endpoint string
	login    *url.Userinfo
	cancel   context.CancelCauseFunc
	wrote    bool // the request was a write
	verdict  endpoint.Verdict
	refusal  []byte // the body, once readError has read it
}

func (r *reply) Read(p []byte) (int, error) { return r.Body.Read(p) }

// Close lets go of the connection.
func (r *reply) Close() error {
	err := r.Body.Close()
	r.cancel(nil)
	return err
}

// do asks one endpoint after the other until one has answered. Any status is an answer, but for those with
// which a server says that another one should be asked.
func (c *Client) do(ctx context.Context, r request) (*reply, error) {
	var failures []error
	endpoints := c.targets()
	for i, next := range endpoints {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		resp, sent, err := c.try(ctx, next, r)
		if err == nil && !r.goesElsewhere(resp, i == len(endpoints)-1) {
			if resp.verdict == endpoint.Unknown {
				c.failed(next.url)
			} else {
				c.answered(next.url)
			}
			return resp, nil
		}
		if err == nil {
			err = readError(resp)
			sent = false // it said so
		}
		if sent && !r.safe() {
			c.failed(next.url)
			err = fmt.Errorf("%w: %w", ErrUnknownOutcome, err) // which names the endpoint
			return nil, endpoint.MarkInDoubtIfTracked(ctx, cmp.Or(context.Cause(ctx), err))
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		failures = append(failures, err)
	}
	return nil, &UnavailableError{Failures: failures}
}

// goesElsewhere reports whether a response counts as a failure of its endpoint, after which the next
// endpoint is tried. The last endpoint's status below 500 reaches the caller as a plain *Error.
func (r *request) goesElsewhere(resp *reply, last bool) bool {
	if r.final || (last && resp.StatusCode < http.StatusInternalServerError) {
		return false
	}
	if r.safe() && resp.isWebPage() {
		return true
	}
	lacksRoute := resp.verdict == endpoint.Refused && resp.StatusCode == http.StatusNotFound &&
		resp.Header.Get("X-Etcd-Index") == ""
	return resp.verdict.Repeatable(r.safe()) || (r.recent && lacksRoute)
}

// judge says what a response proves, and remembers the routes that members serve.
func (c *Client) judge(r request, resp *http.Response) endpoint.Verdict {
	route, _, _ := strings.Cut(strings.TrimPrefix(r.path, "/v2/"), "/")
	seen := endpoint.PeekResponse(resp)
	seen.Read = r.safe()
	_, seen.Served = c.served.Load(route)
	if !seen.Served && !r.recent && seen.FromMember() {
		c.served.Store(route, true)
	}
	return endpoint.VerdictOf(seen)
}

// errNoAnswer is why an attempt is given up that takes longer than Config.Timeout.
var errNoAnswer = errors.New("no answer in time")

// try sends the request to one endpoint. sent says whether any of it may have arrived.
func (c *Client) try(ctx context.Context, to target, r request) (_ *reply, sent bool, err error) {
	if err := to.spare.Admit(ctx); err != nil {
		return nil, false, err
	}
	address := to.url + r.path
	if len(r.query) > 0 {
		address += "?" + r.query.Encode()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var written atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaderField: func(string, []string) { written.Store(true) },
	})
	req, err := http.NewRequestWithContext(ctx, r.method, address, strings.NewReader(r.body))
	if err != nil {
		cancel(nil)
		return nil, false, err
	}
	if r.contentType != "" {
		req.Header.Set("Content-Type", r.contentType)
	}
	if strings.HasPrefix(r.path, membersPath) { // a new member has to respond before the timeout, even without a leader
		req.Header.Set(endpoint.PatienceHeader, max(c.cfg.Timeout-startMargin, time.Millisecond).String())
	}
	if r.knownTag != "" {
		req.Header.Set("If-None-Match", r.knownTag)
	}
	if password, _ := to.login.Password(); to.login.Username() != "" {
		req.SetBasicAuth(to.login.Username(), password)
	}
	if c.cfg.Trace != nil {
		c.cfg.Trace(r.method, urls.WithoutPassword(to.url)+address[len(to.url):], bodyWithoutPassword(r.body))
	}
	if !r.watch {
		late := time.AfterFunc(max(c.cfg.Timeout, r.patience), func() { cancel(errNoAnswer) })
		defer late.Stop()
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if context.Cause(ctx) == errNoAnswer {
			c.http.CloseIdleConnections() // behind a balancer, they may lead to the same hung member
			err = fmt.Errorf("%s: %w (%s)", urls.WithoutPassword(to.url), errNoAnswer, max(c.cfg.Timeout, r.patience))
		}
		cancel(nil)
		to.spare.Failed()
		return nil, written.Load(), err
	}
	if !r.watch || !succeeded(resp.StatusCode) {
		resp.Body = impatientBody{resp.Body, max(c.maxSilence(), r.patience), cancel}
	}
	response := &reply{Response: resp, endpoint: to.url, login: to.login, cancel: cancel}
	response.wrote, response.verdict = !r.safe(), c.judge(r, resp)
	if err := r.checkSender(response); err != nil {
		_ = response.Close() // nothing more is read
		to.spare.Failed()
		return nil, true, err
	}
	return response, true, nil
}
