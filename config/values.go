package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"pando/internal/network/urls"
)

// SplitList reads a list as people and their scripts write it. Commas and line breaks separate the elements. Blanks,
// quotes and the backslash of a continued line around an element do not belong to it, and empty elements do not count.
// A list without any element is nil.
func SplitList(text string) []string {
	var all []string
	for element := range strings.FieldsFuncSeq(withoutBrackets(text), func(r rune) bool { return r == ',' || r == '\n' || r == '\r' }) {
		if element = bare(element); element != "" {
			all = append(all, element)
		}
	}
	return all
}

// withoutBrackets removes the brackets that templates print around a list, as in ["a", "b"] and [a b]. Those of an IPv6
// address stay.
func withoutBrackets(text string) string {
	inner, opens := strings.CutPrefix(strings.TrimSpace(text), "[")
	inner, closes := strings.CutSuffix(inner, "]")
	if !opens || !closes {
		return text
	}
	if a, err := netip.ParseAddr(inner); err == nil && a.Is6() {
		return text
	}
	if end := strings.IndexByte(inner, ']'); end >= 0 && !strings.Contains(inner[:end], "[") {
		return text // the first and the last bracket are no pair
	}
	return inner
}

// bare takes away what SplitList does not count as part of an element.
func bare(element string) string {
	return strings.TrimFunc(element, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune("\"'`“”‘’\\\ufeff", r) })
}

// urlList is a flag.Value: the URLs of this server at one of its ports. It keeps them as given, because the scheme of those
// that have none depends on other flags.
type urlList struct {
	texts []string
	port  string // the usual one
	files bool   // whether there may be unix sockets
	given bool   // an empty list is none
}

func (l *urlList) String() string { return strings.Join(l.texts, ",") }

func (l *urlList) Set(text string) error {
	texts := SplitList(text)
	if texts == nil {
		return nil
	}
	if _, err := readURLs(texts, urls.Place{Scheme: "http", Port: l.port, Files: l.files}); err != nil {
		return err
	}
	l.texts, l.given = texts, true
	return nil
}

// read returns the URLs, sorted.
func (l *urlList) read(scheme string) []string {
	all, err := readURLs(l.texts, urls.Place{Scheme: scheme, Port: l.port, Files: l.files})
	if err != nil {
		panic(fmt.Sprintf("config: checked URLs cannot be read again: %v", err))
	}
	return all
}

// readURLs adds to an error how the URL should have been written.
func readURLs(texts []string, at urls.Place) ([]string, error) {
	all, err := at.ParseList(texts)
	if wrong := new(urls.Error); errors.As(err, &wrong) && wrong.Right != "" {
		if !at.Files && slices.ContainsFunc(texts, namesSocket) {
			err = fmt.Errorf("%w (unix sockets are only for --listen-client-urls)", err)
		}
		return nil, fmt.Errorf("%w; write %s", err, wrong.Right)
	}
	return all, err
}

func namesSocket(text string) bool {
	u, err := url.Parse(text)
	return err == nil && isFile(u)
}

// mustParse is for URLs that have been read before.
func mustParse(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil {
		panic(fmt.Sprintf("config: a checked URL cannot be parsed again: %v", err))
	}
	return u
}

// choice is a flag.Value that takes one of a few words.
type choice struct {
	value string
	of    []string
}

func (c *choice) String() string { return c.value }

func (c *choice) Set(text string) error {
	if !slices.Contains(c.of, text) {
		return fmt.Errorf("must be one of %s", strings.Join(c.of, ", "))
	}
	c.value = text
	return nil
}

// hosts is the flag.Value of --host-whitelist. A scheme and a port are dropped: no request is judged by them.
type hosts []string

func (h *hosts) String() string { return strings.Join(*h, ",") }

func (h *hosts) Set(text string) error {
	*h = SplitList(text)
	for i, host := range *h {
		if u, err := url.Parse(host); err == nil && u.Host != "" {
			(*h)[i] = u.Hostname()
		} else if name, _, err := net.SplitHostPort(host); err == nil {
			(*h)[i] = name
		}
	}
	return nil
}

// origins is the flag.Value of --cors: a list of origins as browsers send them (docs/dev/spec/cluster.md,
// section 12).
type origins []string

func (o *origins) String() string { return strings.Join(*o, ",") }

func (o *origins) Set(text string) error {
	var all []string
	for _, origin := range SplitList(text) {
		like, err := originsLike(origin)
		if err != nil {
			return fmt.Errorf("invalid CORS origin: %w", err)
		}
		all = append(all, like...)
	}
	*o = all
	return nil
}

// originsLike are a URL as it was given and the origins that it stands for: in small letters, without a path, and without the
// port that the scheme implies. Without a scheme it is either. Words such as * and null are what they are.
func originsLike(text string) ([]string, error) {
	if !strings.Contains(text, "://") {
		if !strings.ContainsAny(text, ".:") {
			return []string{text}, nil
		}
		return []string{text, "http://" + strings.ToLower(text), "https://" + strings.ToLower(text)}, nil
	}
	u, err := url.Parse(strings.ToLower(text))
	if err != nil {
		return nil, err
	}
	implied := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return slices.Compact([]string{text, u.Scheme + "://" + strings.TrimSuffix(u.Host, implied)}), nil
}

// hostPort is the flag.Value of the address flags of etcd 0.4.
type hostPort struct{ host, port string }

func (h *hostPort) String() string {
	if h.port == "" {
		return ""
	}
	return net.JoinHostPort(h.host, h.port)
}

func (h *hostPort) Set(text string) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return errors.New("must be IP:port")
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return errors.New("must be IP:port, where the port is a number up to 65535")
	}
	if net.ParseIP(host) == nil {
		return fmt.Errorf("%q is not an IP address", host)
	}
	h.host, h.port = host, port
	return nil
}
