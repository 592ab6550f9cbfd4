package config

import (
	"errors"
	"strconv"
	"time"

	"pando/config/duration"
)

// milliseconds is the flag.Value of every time: a plain number of milliseconds, as etcd 2 has it,
// or a number with a unit.
type milliseconds uint

func (m *milliseconds) String() string { return strconv.FormatUint(uint64(*m), 10) }

func (m *milliseconds) Set(text string) error {
	if !setCount((*uint)(m), text, time.Millisecond) {
		return errors.New("must be a time such as 250ms or 1.5s, or a number of milliseconds")
	}
	return nil
}

// duration is the time; m must have been checked to fit.
func (m milliseconds) duration() time.Duration { return time.Duration(m) * time.Millisecond }

// seconds is the flag.Value of a time whose plain number is seconds.
type seconds uint

func (s *seconds) String() string { return strconv.FormatUint(uint64(*s), 10) }

func (s *seconds) Set(text string) error {
	if !setCount((*uint)(s), text, time.Second) {
		return errors.New("must be a time such as 10m or 1h, or a number of seconds")
	}
	return nil
}

// setCount reads a whole number of units, or a duration. It rounds up, so that a short time does not
// become none.
func setCount(to *uint, text string, unit time.Duration) bool {
	n, notNumber := strconv.ParseUint(numberText(text), 0, strconv.IntSize)
	if notNumber != nil {
		d, err := duration.Parse(text, duration.NoUnit)
		if err != nil || d < 0 {
			return false
		}
		n = (uint64(d) + uint64(unit) - 1) / uint64(unit)
	}
	*to = uint(n)
	return true
}
