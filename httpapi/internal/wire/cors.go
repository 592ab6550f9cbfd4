package wire

import (
	"net/http"
	"slices"
	"strings"
)

var (
	corsMethods = []string{"POST, GET, OPTIONS, PUT, DELETE"}
	corsHeaders = []string{"accept, content-type, authorization"}

	// A page needs the tags of RawRoute.
	corsRawHeaders = []string{corsHeaders[0] + ", if-match, if-none-match"}
	corsRawExposed = []string{"ETag"}
)

// CORS lists the origins that get the CORS headers (docs/dev/spec/keys.md, section 17). If all do, it
// is "*" alone. The zero value gives them to nobody.
type CORS []string

// NewCORS reads the origins of the setting --cors.
func NewCORS(list []string) (c CORS) {
	for _, o := range list {
		o = strings.TrimSpace(o)
		if o == "*" {
			return CORS{o}
		}
		if o != "" {
			c = append(c, o)
		}
	}
	return c
}

// Set adds the CORS headers to h if the origin of a request is admitted.
func (c CORS) Set(h http.Header, r *http.Request) {
	if len(c) > 0 {
		c.Allow(h, c.Find(r), IsRaw(r.URL.Path))
	}
}

// Find returns the position of the entry that admits the origin of a request, or -1.
func (c CORS) Find(r *http.Request) int {
	return slices.IndexFunc(c, func(o string) bool { return o == "*" || o == r.Header.Get("Origin") })
}

// Allow sets the CORS headers for a result of Find.
func (c CORS) Allow(h http.Header, origin int, raw bool) {
	if origin < 0 {
		return
	}
	h["Access-Control-Allow-Origin"] = c[origin : origin+1 : origin+1]
	h["Access-Control-Allow-Methods"] = corsMethods
	h["Access-Control-Allow-Headers"] = corsHeaders
	if raw {
		h["Access-Control-Allow-Headers"], h["Access-Control-Expose-Headers"] = corsRawHeaders, corsRawExposed
	}
}
