// Package ui is the page that every member serves below /ui/: the tree, live, and how the cluster is.
//
// The page is a client like any other: it uses the routes of the API, with the rights of the user who has signed in. There is no
// build step: the browser gets the files in page as they are, less their JSDoc.
// page/vendor has libraries as they are published, with their licences.
//
// A new view needs no guards of its own against late responses, if it follows three rules. It keeps its
// state in components, because a sign-in begins a new visit (beginVisit in api.js), which aborts all
// reads and mounts all views afresh. It reads with useCurrent in live.js, which reads again after a
// failure, an event or a gap in the watch. It writes in the submit of a Dialog and passes that signal
// to each write, so that a closed dialog sends nothing more; whatever follows a success belongs in the
// Dialog's done. Work of many writes tells its outcome through useOutcome, and each URL of a key comes
// from urlOf.
//
// The modules import each other without circles. TypeScript checks their JSDoc comments against
// types.d.ts (make lint-js).
package ui

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync"
)

//go:embed page/*.html page/*.js page/*.css page/*.svg page/access/*.js page/audit/*.js page/undo/*.js page/v3/*.js
//go:embed page/vendor/*.js page/vendor/smol-toml/*.js page/vendor/*.LICENSE
var files embed.FS

// Route is the path that everything of the page lies below.
const Route = "/ui/"

// clusterFile is where the page asks how the members are.
const clusterFile = "cluster.json"

// holderFile has the name in the client's certificate.
const holderFile = "holder.txt"

// file is a part of the page, ready to be sent.
type file struct {
	contentType, tag []string
	text             []byte
	compressed       func() []byte // made when a browser first asks
}

// handler serves the files, the manual and what cluster says.
type handler struct {
	files   map[string]*file // by their paths below Route
	index   []byte           // index.html, without its marks
	pages   sync.Map         // of *file: index.html by its marks
	policy  []string
	options Options
	cluster http.Handler
}

// Options say what the page offers. The API goes on to decide what a client may do.
type Options struct {
	ReadOnly bool      // no changes
	V3       func() V3 // asked each time the page is opened
	// Guards is asked each time too. It returns nothing while there are no passwords,
	// and the page then does not ask who its user is. Its words are "v2" and "v3" for an API with
	// passwords, "shares" if a directory is shared, and "ca" if the cluster has its own CA.
	Guards func() []string
}

// V3 says what the page shows of the v3 API, which the same port serves in JSON.
type V3 string

const (
	V3Off    V3 = "off"    // nothing
	V3Unused V3 = "unused" // nobody has written a key yet: a link is enough
	V3Used   V3 = "used"   // its keys
	V3Only   V3 = "only"   // its keys and no others: the v2 API is off
)

// Handler serves the page. cluster answers the page's question how the members are.
func Handler(o Options, cluster http.Handler) http.Handler {
	loaded := sync.OnceValue(func() *handler { return load(o, cluster) }) // most servers never show it
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { loaded().ServeHTTP(w, r) })
}

// OnlyCluster serves nothing of the page but how the members are, which `pando status` asks too.
func OnlyCluster(cluster http.Handler) http.Handler {
	only := http.NewServeMux()
	only.Handle(Route+clusterFile, cluster)
	return only
}

// load prepares the files that are built in.
func load(o Options, cluster http.Handler) *handler {
	h := &handler{files: map[string]*file{}, options: o, cluster: cluster}
	err := fs.WalkDir(files, "page", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := files.ReadFile(name)
		if err == nil {
			h.add(strings.TrimPrefix(name, "page/"), text)
		}
		return err
	})
	if err != nil {
		panic(fmt.Sprintf("ui: the page that was built in cannot be read: %v", err))
	}
	return h
}

func (h *handler) add(name string, text []byte) {
	if path.Ext(name) == ".js" && !strings.HasPrefix(name, "vendor/") {
		text = withoutJSDoc(text)
	}
	if name != "index.html" {
		h.files[name] = newFile(name, text)
		return
	}
	h.policy = []string{policyFor(text)}
	if h.options.ReadOnly {
		text = bytes.Replace(text, []byte(`name="pando-ui" content="on"`), []byte(`name="pando-ui" content="readonly"`), 1)
	}
	h.index = text
}

// page returns index.html with the marks that hold now. There are only a few combinations.
func (h *handler) page() *file {
	marks := struct{ v3, guards string }{string(h.options.V3()), strings.Join(h.options.Guards(), " ")}
	page, found := h.pages.Load(marks)
	if !found {
		text := strings.NewReplacer(
			`name="pando-v3" content="off"`, `name="pando-v3" content="`+marks.v3+`"`,
			`name="pando-guards" content=""`, `name="pando-guards" content="`+marks.guards+`"`,
		).Replace(string(h.index))
		page = newFile("index.html", []byte(text))
		h.pages.Store(marks, page)
	}
	return page.(*file)
}

// withoutJSDoc drops the comments that only the type check reads. Their line breaks stay, so that a
// browser names the right line of the source.
func withoutJSDoc(text []byte) []byte {
	var kept []byte
	for {
		code, rest, _ := bytes.Cut(text, []byte("/**"))
		comment, rest, closed := bytes.Cut(rest, []byte("*/"))
		if !closed {
			return append(kept, text...)
		}
		kept = append(kept, bytes.TrimRight(code, " ")...)
		kept = append(kept, bytes.Repeat([]byte("\n"), bytes.Count(comment, []byte("\n")))...)
		text = rest
	}
}

func newFile(name string, text []byte) *file {
	sum := sha256.Sum256(text)
	return &file{
		contentType: []string{typeOf(name)}, tag: []string{`"` + hex.EncodeToString(sum[:8]) + `"`},
		text: text, compressed: sync.OnceValue(func() []byte { return compress(text) }),
	}
}

func compress(text []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(text) // a buffer takes everything
	_ = w.Close()
	return b.Bytes()
}

// ServeHTTP answers GET and HEAD below Route.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header["Content-Security-Policy"] = h.policy
	header["X-Content-Type-Options"] = []string{"nosniff"}
	header["Referrer-Policy"] = []string{"no-referrer"}
	header["Cache-Control"] = []string{"no-cache"} // the browser asks again each time, and mostly gets 304
	name := strings.TrimPrefix(r.URL.Path, Route)
	if name == "manual" {
		// The address is relative, because a reverse proxy may serve the manual below a prefix.
		header.Set("Location", (&url.URL{Path: "manual/", RawQuery: r.URL.RawQuery}).String())
		w.WriteHeader(http.StatusMovedPermanently)
		return
	}
	if page, found := strings.CutPrefix(name, "manual/"); found {
		// The manual has no script, so its search is a form.
		header["Content-Security-Policy"] = []string{strings.Replace(h.policy[0], "form-action 'none'", "form-action 'self'", 1)}
		manual(w, page, strings.TrimSpace(r.URL.Query().Get("q")))
		return
	}
	if name == holderFile {
		header["Content-Type"] = []string{"text/plain; charset=utf-8"}
		fromProxy := r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
		if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 && !fromProxy {
			_, _ = io.WriteString(w, r.TLS.VerifiedChains[0][0].Subject.CommonName) // the client may have left
		}
		return
	}
	if name == clusterFile {
		h.cluster.ServeHTTP(w, r)
		return
	}
	f := h.files[name]
	if name == "" {
		f = h.page()
	}
	if f == nil {
		http.NotFound(w, r)
		return
	}
	header["Content-Type"], header["Etag"] = f.contentType, f.tag
	if r.Header.Get("If-None-Match") == f.tag[0] {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	header["Vary"] = []string{"Accept-Encoding"}
	text := f.text
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		header["Content-Encoding"] = []string{"gzip"}
		text = f.compressed()
	}
	_, _ = w.Write(text) // the client may have left
}

var importMap = regexp.MustCompile(`(?s)<script type="importmap">(.*?)</script>`)

// policyFor lets the page load what this server has, and nothing else. The import map is the one script that stands in the page.
func policyFor(page []byte) string {
	sum := sha256.Sum256(importMap.FindSubmatch(page)[1])
	return "default-src 'none'; script-src 'self' 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
		"'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'"
}

func typeOf(name string) string {
	switch path.Ext(name) {
	case ".html":
		return "text/html; charset=utf-8"
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	case ".png":
		return "image/png"
	}
	return "text/plain; charset=utf-8"
}
