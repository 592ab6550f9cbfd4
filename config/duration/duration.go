// Package duration is the one parser of durations, for settings, the client's flags, files and routes.
//
// A duration is an optional sign and one or more numbers with units, in any case and with or without
// spaces: 250ms, 1.5s, 1h30m, "2 weeks, 1 day". A day has 24 hours and a year 365 days. Everything
// that time.ParseDuration takes means the same here.
package duration

import (
	"errors"
	"flag"
	"math/big"
	"regexp"
	"strings"
	"sync"
	"time"
)

// NoUnit is for Parse where a number needs a unit, unless it is 0.
const NoUnit time.Duration = 0

const (
	day       = 24 * time.Hour
	maxLength = 200 // bytes; routes take durations from the network
)

var errSyntax = errors.New("must be a time such as 30s, 1h30m or 7d")

// part is a number, whose thousands may be set apart by spaces, and its unit.
var part = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^ *((?:\d+(?: \d{3})*\.?\d*|\.\d+)(?:e[+-]?\d\d?)?) *(?:([a-zµμ]+),?|$)`)
})

// Parse reads a duration. A number that stands alone counts in the unit bare.
func Parse(text string, bare time.Duration) (time.Duration, error) {
	rest, negative := strings.CutPrefix(strings.ToLower(strings.TrimSpace(text)), "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	if rest == "" || len(rest) > maxLength {
		return 0, errSyntax
	}
	sum := new(big.Int)
	for first := true; rest != ""; first = false {
		m := part().FindStringSubmatch(rest)
		if m == nil {
			return 0, errSyntax
		}
		n, isNumber := new(big.Rat).SetString(strings.ReplaceAll(m[1], " ", ""))
		unit, alone := unitOf(m[2]), first && m[2] == ""
		if alone {
			unit = bare
		}
		if !isNumber || unit == NoUnit && !(alone && n.Sign() == 0) {
			return 0, errSyntax
		}
		n.Mul(n, big.NewRat(int64(unit), 1))
		sum.Add(sum, new(big.Int).Quo(n.Num(), n.Denom()))
		rest = rest[len(m[0]):]
	}
	if negative {
		sum.Neg(sum)
	}
	if !sum.IsInt64() {
		return 0, errors.New("must be a time of at most 292 years")
	}
	return time.Duration(sum.Int64()), nil
}

func unitOf(word string) time.Duration {
	switch word {
	case "ns":
		return time.Nanosecond
	case "us", "µs", "μs":
		return time.Microsecond
	case "ms":
		return time.Millisecond
	case "s":
		return time.Second
	}
	switch strings.TrimSuffix(word, "s") {
	case "msec", "millisecond":
		return time.Millisecond
	case "sec", "second":
		return time.Second
	case "m", "min", "minute":
		return time.Minute
	case "h", "hr", "hour":
		return time.Hour
	case "d", "day":
		return day
	case "w", "week":
		return 7 * day
	case "y", "year":
		return 365 * day
	}
	return NoUnit
}

// Var is FlagSet.DurationVar with this parser. A number needs a unit.
func Var(set *flag.FlagSet, to *time.Duration, name string, byDefault time.Duration, usage string) {
	*to = byDefault
	set.Var((*value)(to), name, usage)
}

type value time.Duration

func (v *value) String() string { return time.Duration(*v).String() }

func (v *value) Set(text string) error {
	d, err := Parse(text, NoUnit)
	if err == nil {
		*v = value(d)
	}
	return err
}
