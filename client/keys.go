package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/internal/network/endpoint"
	"pando/internal/network/urls"
)

const (
	keysPath     = "/v2/keys"
	pastKeysPath = "/v2/past/keys"
	formType     = "application/x-www-form-urlencoded"
	jsonType     = "application/json"
)

// Node is a key or a directory.
type Node struct {
	Key           string     `json:"key"`
	Dir           bool       `json:"dir,omitempty"`
	Value         string     `json:"value"`
	Nodes         Nodes      `json:"nodes"`
	CreatedIndex  uint64     `json:"createdIndex"`
	ModifiedIndex uint64     `json:"modifiedIndex"`
	Expiration    *time.Time `json:"expiration,omitempty"`
	TTL           int64      `json:"ttl,omitempty"` // seconds that are left; 0: permanent
	// Value64 has a value that is no UTF-8 on its way through JSON. What this package returns has it in Value.
	Value64 []byte `json:"value64,omitempty"`
	// Key64 is the same for Key.
	Key64 []byte `json:"key64,omitempty"`
	// Lease is for keys of the v3 API, which the command-line client prints as nodes, too. This package
	// does not set it.
	Lease int64 `json:"lease,omitempty,string"`
}

// Nodes are those of a directory.
type Nodes []*Node

// Walk calls visit for the node and everything below it, each directory before what is in it.
func (n *Node) Walk(visit func(*Node)) {
	visit(n)
	for _, child := range n.Nodes {
		child.Walk(visit)
	}
}

// Decode moves values out of Value64, in the node and in everything below it. What this package returns has
// been decoded; whoever reads saved answers does it himself. nil is fine.
func (n *Node) Decode() {
	if n == nil {
		return
	}
	n.Walk(func(n *Node) {
		if n.Value64 != nil {
			n.Value, n.Value64 = string(n.Value64), nil
		}
		if n.Key64 != nil {
			n.Key, n.Key64 = string(n.Key64), nil
		}
	})
}

// Response is an event, or the state that a read found.
type Response struct {
	Action   string `json:"action"`
	Node     *Node  `json:"node"`
	PrevNode *Node  `json:"prevNode"`
	Index    uint64 `json:"-"` // X-Etcd-Index: the state that the answer is of, or that a watch began at
}

// GetOptions are those of a read. The zero value reads one key, or one level of a directory.
type GetOptions struct {
	Recursive bool // everything below
	Sorted    bool // by name; Pando always sorts
	Quorum    bool // linearizable: nothing that was written before is missed
	// Hidden asks for names that begin with "_", too. Needs the role root where authentication is on. etcd
	// leaves them out all the same.
	Hidden bool
	// NamesOnly leaves the values out. etcd sends them all the same.
	NamesOnly bool
}

// exactValues has Pando send values that are no UTF-8 byte for byte. etcd ignores it, and has U+FFFD in them.
const exactValues = "base64"

// Get reads a key or a directory.
func (c *Client) Get(ctx context.Context, key string, o GetOptions) (*Response, error) {
	return c.key(ctx, request{method: http.MethodGet, path: keyPath(key), query: o.query()})
}

func (o GetOptions) query() url.Values {
	query := url.Values{
		"recursive": {strconv.FormatBool(o.Recursive)}, "sorted": {strconv.FormatBool(o.Sorted)},
		"quorum": {strconv.FormatBool(o.Quorum)}, "encoding": {exactValues},
	}
	if o.Hidden {
		query.Set("hidden", "true")
	}
	if o.NamesOnly {
		query.Set("values", "false")
	}
	return query
}

// Exist says what has to be true of a key before it is written.
type Exist int

// The three conditions.
const (
	Whatever Exist = iota
	Absent
	Present
)

// SetOptions are the conditions of a write and what else it sets. The zero value writes whatever is there.
type SetOptions struct {
	TTL       time.Duration // whole seconds, rounded up; 0: permanent
	Exist     Exist
	PrevValue string // "": any
	PrevIndex uint64 // 0: any
	Dir       bool   // make or change a directory; the value is ignored
	Refresh   bool   // set the TTL alone, and wake nobody who watches; the value has to be empty
}

// Set writes a key.
func (c *Client) Set(ctx context.Context, key, value string, o SetOptions) (*Response, error) {
	form := url.Values{}
	if o.TTL > 0 {
		form.Set("ttl", strconv.FormatInt(seconds(o.TTL), 10))
	}
	switch {
	case o.Refresh:
		form.Set("refresh", "true")
	case !o.Dir:
		form.Set("value", value)
	}
	query := writeQuery(o.Dir, o.PrevValue, o.PrevIndex)
	if o.Exist != Whatever {
		query.Set("prevExist", strconv.FormatBool(o.Exist == Present))
	}
	r := request{method: http.MethodPut, path: keyPath(key), query: query, body: encodeForm(form), contentType: formType}
	if len(r.body) > maxForm {
		return c.setRaw(ctx, key, form, query, errFormTooLarge)
	}
	response, err := c.key(ctx, r)
	if IsCode(err, codeInvalidForm) && form.Has("value") { // this server has a lower limit
		return c.setRaw(ctx, key, form, query, err)
	}
	return response, err
}

const (
	// maxForm is the largest form that etcd takes, and Pando by default.
	maxForm = 10 << 20
	// codeInvalidForm is the refusal of a larger one.
	codeInvalidForm = 210
)

var errFormTooLarge = &Error{
	Code: codeInvalidForm, Message: "Invalid POST form", Cause: "the form has more than 10 MiB", Status: http.StatusBadRequest,
}

// setRaw sends a value that is too large for a form without any escapes. At a server that lacks the
// route, it returns the form's refusal.
func (c *Client) setRaw(ctx context.Context, key string, form, query url.Values, refusal error) (*Response, error) {
	if form.Has("ttl") {
		query.Set("ttl", form.Get("ttl"))
	}
	response, err := c.key(ctx, request{
		method: http.MethodPut, path: pathBelow(rawPath, key), query: query, recent: true,
		body: form.Get("value"), contentType: "application/octet-stream",
	})
	if e, ok := errors.AsType[*Error](err); ok && e.Code == 0 && e.Status == http.StatusNotFound {
		return nil, refusal
	}
	return response, err
}

// CreateInOrder makes a key in dir whose name is greater than those of all that were made so before it.
func (c *Client) CreateInOrder(ctx context.Context, dir, value string, ttl time.Duration) (*Response, error) {
	form := url.Values{"value": {value}}
	if ttl > 0 {
		form.Set("ttl", strconv.FormatInt(seconds(ttl), 10))
	}
	return c.key(ctx, request{
		method: http.MethodPost, path: keyPath(dir), body: encodeForm(form), contentType: formType,
	})
}

// largeValue is the size from which the usual escapes, which triple most bytes, could take a
// request beyond the server's limit.
const largeValue = 256 << 10

// encodeForm escapes only the bytes of a large value that have a meaning in a form. Other values
// keep the usual escapes, so that a traced request can be pasted into a shell.
func encodeForm(form url.Values) string {
	if len(form.Get("value")) < largeValue {
		return form.Encode()
	}
	escape := strings.NewReplacer("%", "%25", "&", "%26", "+", "%2B", ";", "%3B")
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(form)) {
		pairs = append(pairs, name+"="+escape.Replace(form.Get(name)))
	}
	return strings.Join(pairs, "&")
}

// DeleteOptions are the conditions of a removal. The zero value removes a key, and no directory.
type DeleteOptions struct {
	Dir       bool // an empty directory
	Recursive bool // a directory with everything in it
	PrevValue string
	PrevIndex uint64
}

// Delete removes a key or a directory. A recursive Delete refuses a key that has the element "..",
// or whose last element is ".", and sends nothing.
func (c *Client) Delete(ctx context.Context, key string, o DeleteOptions) (*Response, error) {
	query := writeQuery(o.Dir, o.PrevValue, o.PrevIndex)
	if o.Recursive {
		if err := endpoint.CheckRecursiveDelete(key); err != nil {
			return nil, refuse(err.Error())
		}
		query.Set("recursive", "true")
	}
	return c.key(ctx, request{method: http.MethodDelete, path: keyPath(key), query: query})
}

// writeQuery returns the parameters that Set and Delete share.
func writeQuery(dir bool, prevValue string, prevIndex uint64) url.Values {
	query := url.Values{}
	if dir {
		query.Set("dir", "true")
	}
	if prevValue != "" {
		query.Set("prevValue", prevValue)
	}
	if prevIndex != 0 {
		query.Set("prevIndex", strconv.FormatUint(prevIndex, 10))
	}
	return query
}

// key sends a request for a key and reads the answer.
func (c *Client) key(ctx context.Context, r request) (*Response, error) {
	resp, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return readResponse(resp)
}

// readResponse reads the event or the refusal in an answer, and closes it.
func readResponse(resp *reply) (*Response, error) {
	r := &Response{}
	if err := resp.decode(r); err != nil {
		return nil, err
	}
	if r.Node == nil || (resp.wrote && r.Action == "get") { // a gateway may follow redirects itself
		return nil, resp.inDoubt(&Error{
			Message: fmt.Sprintf("the response of %s does not answer the request", urls.WithoutPassword(resp.endpoint)),
			Status:  resp.StatusCode, unproven: true, inDoubt: resp.wrote,
		})
	}
	r.Node.Decode()
	r.PrevNode.Decode()
	r.Index, _ = strconv.ParseUint(resp.Header.Get("X-Etcd-Index"), 10, 64) // 0: the server does not say
	return r, nil
}

// keyPath is the path of a key.
func keyPath(key string) string { return pathBelow(keysPath, key) }

// keyInPath returns the key that the decoded path of a request names, or "".
func keyInPath(path string) string {
	for _, route := range []string{keysPath, rawPath, pastKeysPath} {
		if _, key, found := strings.Cut(path, route); found {
			return key
		}
	}
	return ""
}

// pathBelow is the escaped path of a key below a route. No key leads out of the route.
func pathBelow(route, key string) string {
	elements := strings.Split(endpoint.CleanKey(key), "/")
	for i, e := range elements {
		elements[i] = url.PathEscape(e)
	}
	return route + strings.Join(elements, "/")
}

func seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }
