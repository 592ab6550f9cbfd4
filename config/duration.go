package config

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// milliseconds is the flag.Value of every time: a plain number of milliseconds, as etcd 2 has it,
// or a number with a unit.
type milliseconds uint

// units are what people write for the units of time.ParseDuration.
var units = strings.NewReplacer(" ", "",
	"milliseconds", "ms", "millisecond", "ms", "msecs", "ms", "msec", "ms",
	"seconds", "s", "second", "s", "secs", "s", "sec", "s",
	"minutes", "m", "minute", "m", "mins", "m", "min", "m",
	"hours", "h", "hour", "h", "hrs", "h", "hr", "h")

func (m *milliseconds) String() string { return strconv.FormatUint(uint64(*m), 10) }

func (m *milliseconds) Set(text string) error {
	if n, err := strconv.ParseUint(numberText(text), 0, strconv.IntSize); err == nil {
		*m = milliseconds(n)
		return nil
	}
	d, err := time.ParseDuration(units.Replace(strings.ToLower(text)))
	if err != nil || d < 0 {
		return errors.New("must be a time such as 250ms or 1.5s, or a number of milliseconds")
	}
	*m = milliseconds((d + time.Millisecond - 1) / time.Millisecond) // a short time does not become none
	return nil
}

// duration is the time; m must have been checked to fit.
func (m milliseconds) duration() time.Duration { return time.Duration(m) * time.Millisecond }
