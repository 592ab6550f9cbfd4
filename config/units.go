package config

import (
	"errors"
	"flag"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// unit is the bytes that a bare number of a size counts.
type unit float64

const (
	inBytes unit = 1
	inMiB   unit = 1 << 20
)

// sized is the flag.Value of a number that may be written as a size.
type sized struct {
	flag.Getter
	unit unit
}

// sizeVar declares a flag that takes a size.
func sizeVar[N uint | int64](s *flag.FlagSet, to *N, name string, byDefault N, u unit, usage string) {
	switch to := any(to).(type) {
	case *uint:
		s.UintVar(to, name, uint(byDefault), usage)
	case *int64:
		s.Int64Var(to, name, int64(byDefault), usage)
	}
	declared := s.Lookup(name)
	declared.Value = sized{declared.Value.(flag.Getter), u}
}

// plain turns a size or a negative time into the form that its flag reads.
func (s *setting) plain(text string) (string, error) {
	switch v := s.Value.(type) {
	case *milliseconds, *seconds, *goTime, *retention, *Lifetime:
		if isNegativeTime(text) {
			return never(s.name)
		}
	case sized:
		return sizeText(text, float64(v.unit))
	}
	return text, nil
}

// never is what a negative time stands for: 0 where that switches something off, else the longest time.
func never(flagName string) (string, error) {
	switch strings.TrimPrefix(flagName, "experimental-") {
	case "heartbeat-interval", "election-timeout":
		return "", errors.New("must be a time such as 250ms or 1.5s, or a number of milliseconds, and not negative")
	case "replace-after", "cert-lifetime":
		return "100y", nil
	case "auth-token-ttl":
		return strconv.Itoa(noLimit), nil
	case "header-timeout", "idle-timeout", "request-timeout", "proxy-refresh-interval", "watch-progress-notify-interval":
		return strconv.Itoa(noLimit) + "ms", nil
	}
	return "0", nil
}

func isNegativeTime(text string) bool {
	text, negative := strings.CutPrefix(text, "-")
	var ms milliseconds
	return negative && ms.Set(text) == nil && ms > 0
}

func isWholeNumber(text string) bool {
	_, err := strconv.ParseInt(numberText(text), 0, 64)
	return !errors.Is(err, strconv.ErrSyntax)
}

// size is a number and a unit. K, KB, Ki and KiB are all 1024: people who write 8GB for etcd's
// quota mean 8589934592, as its manual does.
var size = regexp.MustCompile(`^([+-]?\d+(?:\.\d+)?) *(?:([kmgt])i?b?|b|bytes?)$`)

// sizeText turns a size into a whole number of units of so many bytes, rounded up.
func sizeText(text string, unit float64) (string, error) {
	if isWholeNumber(text) {
		return text, nil
	}
	m := size.FindStringSubmatch(strings.ToLower(text))
	if m == nil {
		return "", errors.New("must be a whole number, or a size such as 512M or 1.5GiB")
	}
	n, _ := strconv.ParseFloat(m[1], 64) // digits; too many are infinite, which the flag refuses
	if m[2] != "" {
		n = math.Ldexp(n, 10*(1+strings.Index("kmgt", m[2])))
	}
	return strconv.FormatFloat(math.Ceil(n/unit), 'f', 0, 64), nil
}
