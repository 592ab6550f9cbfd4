package offsite

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"pando/config/duration"
)

const defaultEvery = "10s"

// parametersOf has the parameters that each scheme takes.
var parametersOf = map[string][]string{
	"s3":   {"endpoint", "region", "addressing", "auth", "every", "keep"},
	"file": {"every", "keep"},
}

// location is a parsed URL.
type location struct {
	bucket     string // "" for a directory
	prefix     string // a clean path that begins with a slash
	chain      string // set if the URL names one chain below the prefix
	parameters url.Values
	every      time.Duration
	keep       time.Duration // counts only if parameters has it
}

// IsURL reports whether a command's argument names a bucket rather than a file.
func IsURL(text string) bool {
	scheme, _, found := strings.Cut(text, "://")
	return found && !strings.Contains(scheme, "/")
}

var (
	errURL = errors.New("the backup URL must be s3://BUCKET/PREFIX or file:///DIR")

	errCredentialsInURL = errors.New("the backup URL must not contain credentials: " +
		"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE")
)

// parseURL quotes no value in its errors, because a wrong URL may contain a secret anywhere.
func parseURL(text string) (l location, err error) {
	if regexp.MustCompile(`://([^/]*|[^/]*:.*)@`).MatchString(text) { // a secret may have slashes
		return l, errCredentialsInURL
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Fragment != "" || u.Opaque != "" || u.Scheme == "":
		return l, errURL
	case parametersOf[u.Scheme] == nil:
		return l, fmt.Errorf("unknown scheme %q: %w", u.Scheme, errURL)
	case u.Scheme == "s3" && u.Host == "", u.Scheme == "file" && (u.Host != "" || u.Path == ""):
		return l, errURL
	case u.Port() != "":
		return l, fmt.Errorf("%w. Name the server with ?endpoint=https://HOST:PORT", errURL)
	}
	l.bucket, l.prefix = u.Host, path.Clean("/"+u.Path)
	if last := path.Base(l.prefix); parseChain(last) != nil {
		l.prefix, l.chain = path.Dir(l.prefix), last
	}
	l.parameters, err = url.ParseQuery(u.RawQuery)
	if err != nil {
		return l, errors.New("the parameters of the backup URL must look like ?region=NAME&every=10s")
	}
	l.every, err = duration.Parse(cmp.Or(l.parameters.Get("every"), defaultEvery), duration.NoUnit)
	if err != nil || l.every < time.Second {
		return l, errors.New("the parameter every of the backup URL must be a time of at least 1s")
	}
	if err := checkParameters(l.parameters, parametersOf[u.Scheme]); err != nil {
		return l, err
	}
	l.keep, err = parseKeep(cmp.Or(l.parameters.Get("keep"), "0"))
	return l, err
}

// parseKeep refuses 6m: whoever means months would lose all older backups at once.
func parseKeep(text string) (time.Duration, error) {
	if regexp.MustCompile(`(?i)^[\d. ]+m *$`).MatchString(text) {
		return 0, errors.New("in the parameter keep of the backup URL, m could mean months or minutes: " +
			"write days, as in 90d, or min")
	}
	keep, err := duration.Parse(text, duration.NoUnit)
	if err != nil || keep < 0 {
		return 0, errors.New("the parameter keep of the backup URL must be a time such as 30d, or 0 for ever")
	}
	return keep, nil
}

func checkParameters(given url.Values, known []string) error {
	for name, values := range given {
		switch {
		case regexp.MustCompile(`(?i)key|secret|token|passw|credential`).MatchString(name):
			return errCredentialsInURL
		case !slices.Contains(known, name):
			return fmt.Errorf("the backup URL has the unknown parameter %.19q: it takes %s",
				name, strings.Join(known, ", "))
		case len(values) > 1 || values[0] == "":
			return fmt.Errorf("the parameter %s of the backup URL needs exactly one value", name)
		case name == "auth" && values[0] != "role":
			return errors.New("the parameter auth of the backup URL must be role, or be omitted")
		case name == "addressing" && addressings[values[0]] == 0:
			return errors.New("the parameter addressing of the backup URL must be virtual or path")
		}
	}
	return nil
}

// String is the URL of the prefix, without parameters.
func (l location) String() string {
	if l.bucket == "" {
		return "file://" + l.prefix
	}
	return "s3://" + path.Join(l.bucket, l.prefix)
}
