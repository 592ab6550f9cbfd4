package httpserver

import (
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// maxFields is how many header fields a plain request may have.
const maxFields = 32

// exchange is one request and its response. It is used again for another request; only strings of
// it may be kept.
type exchange struct {
	response
	request     http.Request
	url         url.URL
	header      http.Header
	fieldValues [maxFields]string // the header's slices point into it
	body        body
	length      int  // the Content-Length
	wantsClose  bool // the client asks to close the connection after the response
}

// parse makes a request of a complete head, with the empty line at its end. It returns false for a
// head that is not plain: that says nothing about it, not even that it is malformed.
func (x *exchange) parse(head string) bool {
	line, rest, ok := cutLine(head)
	if !ok || !x.parseRequestLine(line) {
		return false
	}
	x.length, x.wantsClose = -1, false
	fields := 0
	for {
		if line, rest, ok = cutLine(rest); !ok {
			return false
		}
		if line == "" {
			break
		}
		if fields == maxFields || !x.parseField(line, fields) {
			return false
		}
		fields++
	}
	return rest == "" && x.complete()
}

// mayBePlain reports whether the beginning of a head can become that of a plain request. If not,
// the connection goes to net/http at once, which may answer without waiting for the rest.
func (x *exchange) mayBePlain(begun string) bool {
	if begun != "" && (begun[0] < 'A' || begun[0] > 'Z') {
		return false // TLS, for example
	}
	for first := true; strings.IndexByte(begun, '\n') >= 0; first = false {
		line, rest, ok := cutLine(begun)
		if !ok || first && !x.parseRequestLine(line) || !first && strings.IndexByte(line, ':') < 1 {
			return false
		}
		begun = rest
	}
	return true
}

// cutLine returns the first line without its CRLF. A line with another end is not plain.
func cutLine(s string) (line, rest string, ok bool) {
	i := strings.IndexByte(s, '\n')
	if i < 1 || s[i-1] != '\r' {
		return "", "", false
	}
	return s[:i-1], s[i+1:], true
}

// parseRequestLine reads the first line (RFC 9112, section 3). The target must be a path.
func (x *exchange) parseRequestLine(line string) bool {
	method, rest, ok := strings.Cut(line, " ")
	if !ok || !isPlainMethod(method) {
		return false
	}
	target, proto, ok := strings.Cut(rest, " ")
	if !ok || proto != "HTTP/1.1" || target == "" || target[0] != '/' {
		return false
	}
	for i := 0; i < len(target); i++ {
		if c := target[i]; c <= ' ' || c == 0x7f {
			return false
		}
	}
	path, query, _ := strings.Cut(target, "?")
	if strings.IndexByte(path, '%') >= 0 {
		var err error
		if path, err = url.PathUnescape(path); err != nil {
			return false
		}
	}
	x.url = url.URL{Path: path, RawQuery: query}
	x.request = http.Request{
		Method: method, URL: &x.url, RequestURI: target, Header: x.header,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
	}
	return true
}

func isPlainMethod(m string) bool {
	switch m {
	case http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete,
		http.MethodHead, http.MethodOptions:
		return true
	}
	return false
}

// parseField reads the n-th header field (RFC 9112, section 5).
func (x *exchange) parseField(line string, n int) bool {
	name, value, ok := strings.Cut(line, ":")
	if !ok || name == "" {
		return false
	}
	value = strings.Trim(value, " \t")
	for i := 0; i < len(value); i++ {
		if c := value[i]; c < ' ' && c != '\t' || c == 0x7f {
			return false
		}
	}
	known, ok := commonFields[name]
	if !ok {
		if !httpguts.ValidHeaderFieldName(name) {
			return false
		}
		known.name = textproto.CanonicalMIMEHeaderKey(name)
		known.use = fieldUses[known.name]
	}
	switch known.use {
	case unusualField:
		return false
	case hostField:
		if x.request.Host != "" || !isHostName(value) {
			return false
		}
		x.request.Host = value
		return true // net/http does not have it among the header fields
	case lengthField:
		if x.length >= 0 || !x.parseLength(value) {
			return false
		}
	case connectionField:
		switch {
		case strings.EqualFold(value, "close"):
			x.wantsClose = true
		case !strings.EqualFold(value, "keep-alive"):
			return false
		}
	}
	if before, again := x.header[known.name]; again {
		x.header[known.name] = append(before, value)
		return true
	}
	x.fieldValues[n] = value
	x.header[known.name] = x.fieldValues[n : n+1 : n+1]
	return true
}

// parseLength reads a Content-Length: digits alone, and maxBody at most.
func (x *exchange) parseLength(value string) bool {
	for i := 0; i < len(value); i++ {
		if value[i] < '0' || value[i] > '9' {
			return false
		}
	}
	n, err := strconv.Atoi(value)
	x.length = n
	return err == nil && n <= maxBody
}

// complete checks the fields together, and sets what follows from them.
func (x *exchange) complete() bool {
	if x.request.Host == "" {
		return false
	}
	x.length = max(x.length, 0)
	if x.length > 0 && x.request.Method != http.MethodPut && x.request.Method != http.MethodPost {
		return false
	}
	x.request.ContentLength = int64(x.length)
	x.request.Body = http.NoBody
	x.request.Close = x.wantsClose
	return true
}

// fieldUse is what a header field means to the server itself.
type fieldUse int

const (
	plainField fieldUse = iota // nothing: it is for the handler
	hostField
	lengthField
	connectionField
	unusualField // the request is not plain
)

// fieldUses has the fields that mean something to the server, by canonical name.
var fieldUses = map[string]fieldUse{
	"Host": hostField, "Content-Length": lengthField, "Connection": connectionField,
	"Transfer-Encoding": unusualField, "Trailer": unusualField, "Expect": unusualField,
	"Upgrade": unusualField, "Http2-Settings": unusualField,
}

type knownField struct {
	name string // canonical
	use  fieldUse
}

// commonFields has the fields that most clients send, as they spell them: looking them up allocates
// nothing.
var commonFields = func() map[string]knownField {
	known := map[string]knownField{}
	for _, name := range []string{
		"Host", "Content-Length", "Connection", "User-Agent", "Accept", "Accept-Encoding",
		"Accept-Language", "Content-Type", "Authorization", "Origin", "Cookie", "Referer",
		"Cache-Control", "X-Requested-With",
	} {
		known[name] = knownField{name, fieldUses[name]}
		known[strings.ToLower(name)] = knownField{name, fieldUses[name]}
	}
	return known
}()

// isHostName reports whether a Host consists of letters, digits and what separates them in names
// and addresses. Any other is not plain.
func isHostName(s string) bool {
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c == '.', c == '-', c == '_', c == ':', c == '[', c == ']':
		default:
			return false
		}
	}
	return s != ""
}
