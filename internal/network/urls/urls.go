// Package urls knows what the URL of a server may look like, for flags, for the members API and for a discovery service.
//
// It promises one spelling for one URL, because member IDs are made of its bytes: that of net/url, without a slash at the end.
// The host keeps its capitals, since etcd makes its IDs of them. What etcd takes is taken as etcd takes it; what it refuses is
// refused in its words, unless there is no doubt what was meant.
package urls

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Place is where a URL is read.
type Place struct {
	Scheme string // of URLs without one, http or https; "" refuses them
	Port   string // the usual one there, for the advice in errors; "" gives no advice
	Files  bool   // whether unix://FILE and unixs://FILE are URLs, too
}

// Error is a URL that cannot be used. Its text is etcd's.
type Error struct {
	text  string
	Right string // how the URL is written correctly; "" if nobody can tell
}

func (e *Error) Error() string { return e.text }

// ParseList reads several URLs. They come back sorted, none twice. An element may hold several, with blanks between them, or
// none.
func (p Place) ParseList(texts []string) ([]string, error) {
	var all []string
	for _, text := range texts {
		words := strings.Fields(text)
		if len(words) == 0 {
			continue
		}
		urls, err := p.parseWords(words)
		if err != nil {
			return nil, err
		}
		all = append(all, urls...)
	}
	if all == nil {
		return nil, errors.New("no valid URLs given")
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// parseWords reads one URL with stray blanks in it or, failing that, a URL from each word.
func (p Place) parseWords(words []string) ([]string, error) {
	one, err := p.Parse(strings.Join(words, ""))
	if err == nil {
		return []string{one}, nil
	}
	var all []string
	for _, word := range words {
		u, failed := p.Parse(word)
		if failed != nil || len(words) == 1 {
			return nil, err
		}
		all = append(all, u)
	}
	return all, nil
}

// Parse reads one URL of a server: http or https, a host, which may be empty, and a port. The error is an *Error or one of
// net/url.
func (p Place) Parse(text string) (string, error) {
	if m := socketFile.FindStringSubmatch(text); m != nil && p.Files {
		file := strings.ToLower(m[1]) + "://" + m[2]
		_, err := url.Parse(file)
		return file, err
	}
	scheme, rest := cutScheme(text)
	if (scheme == "" || scheme == "tcp") && p.Scheme != "" {
		scheme = p.Scheme
	}
	if scheme != "http" && scheme != "https" {
		return "", &Error{"URL scheme must be http or https: " + text, p.right(scheme, rest)}
	}
	u, err := url.Parse(scheme + "://" + bracket(strings.TrimLeft(rest, "/")))
	if err != nil {
		return "", err
	}
	_, port, err := net.SplitHostPort(u.Host)
	if err != nil || port == "" {
		return "", &Error{`URL address does not have the form "host:port": ` + text, p.withPort(u)}
	}
	if n, err := strconv.Atoi(port); err != nil || n > 65535 {
		return "", &Error{text: "URL port must not be above 65535: " + text}
	}
	if strings.Trim(u.Path, "/") != "" {
		return "", &Error{"URL must not contain a path: " + text, u.Scheme + "://" + u.Host}
	}
	u.Path, u.RawPath = "", ""
	if _, err := url.Parse(u.String()); err != nil { // net/url escapes some zones in a way that it cannot read
		return "", err
	}
	return u.String(), nil
}

// socketFile is the URL of a unix socket, relative or absolute. etcd takes it without the two slashes as well.
var socketFile = regexp.MustCompile(`(?i)^(unixs?):(?://)?(.+)$`)

// mistyped is http or https with a colon or a slash missing.
var mistyped = regexp.MustCompile(`(?i)^(https?)(?::/?|//?)([^:/].*)$`)

func cutScheme(text string) (scheme, rest string) {
	if scheme, rest, found := strings.Cut(text, "://"); found {
		return strings.ToLower(scheme), rest
	}
	if m := mistyped.FindStringSubmatch(text); m != nil {
		return strings.ToLower(m[1]), m[2]
	}
	return "", text
}

// bracket puts an IPv6 address into brackets where scripts that fill in addresses forget them. The last colon then is the
// port's, unless that leaves no address.
func bracket(rest string) string {
	end := len(rest)
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		end = i
	}
	host, behind := rest[:end], rest[end:]
	if colon := strings.LastIndexByte(host, ':'); colon >= 0 && isIPv6(strings.Trim(host[:colon], "[]")) {
		host, behind = host[:colon], rest[colon:]
	}
	if host = strings.Trim(host, "[]"); !isIPv6(host) {
		return rest
	}
	if !strings.Contains(host, "%25") {
		host = strings.Replace(host, "%", "%25", 1) // in front of the name of an interface
	}
	return "[" + host + "]" + behind
}

func isIPv6(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && a.Is6()
}

// right is the URL that somebody probably meant who wrote another scheme in front of rest.
func (p Place) right(scheme, rest string) string {
	if p.Port == "" {
		return ""
	}
	p.Scheme = "http"
	if strings.HasPrefix(scheme, "https") || scheme == "unixs" {
		p.Scheme = "https"
	}
	if strings.HasPrefix(scheme, "unix") && strings.HasPrefix(rest, "/") {
		rest = "" // a file
	}
	right, err := p.Parse(rest)
	if known, ok := errors.AsType[*Error](err); ok {
		return known.Right
	}
	return right
}

// withPort is a URL with the usual port.
func (p Place) withPort(u *url.URL) string {
	host, port := u.Hostname(), p.Port
	if port == "" {
		return ""
	}
	if _, err := strconv.Atoi(host); err == nil { // nothing but a port
		host, port = "", host
	}
	return u.Scheme + "://" + net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
}
