//go:build long

package kubernetes

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The API server answers lists and watches of config maps from its cache, which a watch keeps up to
// date. Those of events go to Pando, and events have leases.
const (
	configMaps = "/api/v1/namespaces/default/configmaps"
	events     = "/api/v1/namespaces/default/events"
)

var collections = []string{configMaps, events}

// object is a config map or an event.
type object struct {
	Metadata metadata          `json:"metadata"`
	Involved map[string]string `json:"involvedObject,omitempty"`
	Code     int               `json:"code,omitempty"` // of the status that ends a watch
}

type metadata struct {
	Name     string            `json:"name,omitempty"`
	Labels   map[string]string `json:"labels,omitempty"`
	Version  string            `json:"resourceVersion,omitempty"`
	Continue string            `json:"continue,omitempty"`
}

// revision is that of the v3 API at which an object was written, or a list was read.
func (m metadata) revision() int64 {
	n, _ := strconv.ParseInt(m.Version, 10, 64)
	return n
}

func newObject(collection, name string) object {
	o := object{Metadata: metadata{Name: name}}
	if collection == events {
		o.Involved = map[string]string{"kind": "Pod", "namespace": "default", "name": name}
	}
	return o
}

type list struct {
	Metadata metadata
	Items    []object
}

func (l list) names() (all []string) {
	for _, o := range l.Items {
		all = append(all, o.Metadata.Name)
	}
	return all
}

// api is an administrator's client of an API server.
type api struct {
	t       *testing.T
	url     string
	client  *http.Client
	process *server.Server
}

func newAPI(n *node) *api {
	config := n.read("/etc/kubernetes/super-admin.conf")
	field := func(name string) []byte {
		text := regexp.MustCompile(name + `-data: (\S+)`).FindSubmatch(config)[1]
		data, err := base64.StdEncoding.DecodeString(string(text))
		must.Succeed(n.t, err)
		return data
	}
	secure := tlsConfig(n.t, field("certificate-authority"), field("client-certificate"), field("client-key"))
	return &api{
		t: n.t, url: "https://" + n.address + ":6443",
		client: &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: secure}},
	}
}

// refusal is an answer that is no success.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return r.text }

func hasStatus(err error, status int) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.status == status
}

func (a *api) send(method, path string, request any) (io.ReadCloser, error) {
	var body bytes.Buffer
	if request != nil {
		if err := json.NewEncoder(&body).Encode(request); err != nil {
			return nil, err
		}
	}
	r, err := http.NewRequestWithContext(a.t.Context(), method, a.url+path, &body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := a.client.Do(r)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode >= 300 {
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return nil, &refusal{answer.StatusCode, fmt.Sprintf("%s %s: %s: %s", method, path, answer.Status, text)}
	}
	return answer.Body, nil
}

// do sends a request, and decodes the answer into result unless that is nil.
func (a *api) do(method, path string, request, result any) error {
	body, err := a.send(method, path, request)
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}

// ready returns nil if the API server passes its probe and has made the namespace of the tests.
func (a *api) ready() error {
	return errors.Join(a.do("GET", "/readyz", nil, nil), a.do("GET", "/api/v1/namespaces/default", nil, nil))
}

func (a *api) create(collection, name string) (created object) {
	a.t.Helper()
	must.Succeed(a.t, a.do("POST", collection, newObject(collection, name), &created))
	return created
}

// insist creates an object as a controller does: it tries again until the object is there.
func (a *api) insist(collection, name string) {
	a.t.Helper()
	await(a.t, name+" is created", func() error {
		err := a.do("POST", collection, newObject(collection, name), nil)
		if hasStatus(err, http.StatusConflict) {
			return nil
		}
		return err
	})
}

// list asks again if the cache is behind, or is being filled.
func (a *api) list(path string) (l list) {
	a.t.Helper()
	await(a.t, "a list of "+path, func() error { return a.do("GET", path, nil, &l) })
	return l
}

// watch is the changes of a collection after a version.
type watch struct {
	api               *api
	collection, since string
	changes           *json.Decoder
}

type change struct {
	Type   string
	Object object
}

func (a *api) watch(collection, since string) *watch {
	a.t.Helper()
	w := &watch{api: a, collection: collection, since: since}
	await(a.t, "a watch of "+collection, w.open)
	return w
}

func (w *watch) open() error {
	body, err := w.api.send("GET", w.collection+"?watch=true&resourceVersion="+w.since, nil)
	if err == nil {
		w.api.t.Cleanup(func() { body.Close() })
		w.changes = json.NewDecoder(body)
	}
	return err
}

// next returns the next change, or the status 410. Like any client it resumes a watch that has
// ended otherwise, as it does when an election takes long.
func (w *watch) next() (c change) {
	w.api.t.Helper()
	await(w.api.t, "a change of "+w.collection, func() error {
		c = change{}
		err := w.changes.Decode(&c)
		if err == nil && (c.Type != "ERROR" || c.Object.Code == http.StatusGone) {
			return nil
		}
		return errors.Join(fmt.Errorf("the watch has ended with %+v", c), err, w.open())
	})
	w.since = c.Object.Metadata.Version
	return c
}

func (w *watch) expect(kind, name string) {
	w.api.t.Helper()
	if c := w.next(); c.Type != kind || c.Object.Metadata.Name != name {
		w.api.t.Fatalf("the watch has %+v, want %s %s", c, kind, name)
	}
}
