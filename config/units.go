package config

import (
	"errors"
	"flag"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// plain turns a value with a unit into the form that its flag reads. What a number counts is the
// word in back quotes of the flag's help, so a new flag needs no entry here.
func (s *setting) plain(text string) (string, error) {
	switch s.Value.(type) {
	case *milliseconds, *goTime, *retention:
		if isNegativeTime(text) {
			return never(s.name)
		}
		return withoutDays(text), nil
	}
	switch s.counts {
	case "bytes":
		return sizeText(text, 1)
	case "mib":
		return sizeText(text, 1<<20)
	case "seconds":
		if isNegativeTime(text) {
			return never(s.name)
		}
		return secondsText(text)
	}
	return text, nil
}

// counts is what the help of a flag calls its value.
func counts(fl *flag.Flag) string {
	name, _ := flag.UnquoteUsage(fl)
	return strings.ToLower(name)
}

// never is what a negative time stands for: 0 where that switches something off, else the longest time.
func never(flagName string) (string, error) {
	switch strings.TrimPrefix(flagName, "experimental-") {
	case "heartbeat-interval", "election-timeout":
		return "", errors.New("must be a time such as 250ms or 1.5s, or a number of milliseconds, and not negative")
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
	return negative && ms.Set(withoutDays(text)) == nil && ms > 0
}

// days are a number of days or weeks in a time, for which package time has no unit.
var days = regexp.MustCompile(`(?i)([\d.]+) *(days?|d|weeks?|w)`)

// withoutDays writes days and weeks as hours.
func withoutDays(text string) string {
	if strings.HasPrefix(text, "0x") {
		return text
	}
	return days.ReplaceAllStringFunc(text, func(part string) string {
		m := days.FindStringSubmatch(strings.ToLower(part))
		n, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return part
		}
		if m[2][0] == 'w' {
			n *= 7
		}
		return strconv.FormatFloat(n*24, 'f', -1, 64) + "h"
	})
}

func isWholeNumber(text string) bool {
	_, err := strconv.ParseInt(numberText(text), 0, 64)
	return !errors.Is(err, strconv.ErrSyntax)
}

// secondsText turns a time into whole seconds, rounded up.
func secondsText(text string) (string, error) {
	if isWholeNumber(text) {
		return text, nil
	}
	d, err := time.ParseDuration(units.Replace(strings.ToLower(withoutDays(text))))
	if err != nil {
		return "", errors.New("must be a time such as 10m or 1h, or a number of seconds")
	}
	return strconv.FormatFloat(math.Ceil(d.Seconds()), 'f', 0, 64), nil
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
