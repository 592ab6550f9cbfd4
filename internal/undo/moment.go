package undo

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"pando/client"
	"pando/internal/keyspace"
)

// Moment is an index, a time, or a while ago. For the v3 API an index is a revision.
type Moment struct {
	Index *uint64
	Time  time.Time
	Ago   time.Duration
}

var errMoment = errors.New(`must be an index, a time such as 21:30 or "2026-12-25 21:30", or a while such as 10m`)

// ParseMoment reads what a person has typed. A time without a zone is in that of now, and one
// without a date is the last such time.
func ParseMoment(text string, now time.Time) (Moment, error) {
	text = strings.Join(strings.Fields(text), " ")
	if index, err := strconv.ParseUint(text, 10, 64); err == nil {
		return Moment{Index: &index}, nil
	}
	if ago, ok := parseAgo(strings.ToLower(text)); ok {
		return Moment{Ago: ago}, nil
	}
	if t, ok := parseTime(strings.ToUpper(text), now); ok && !t.IsZero() {
		return Moment{Time: t}, nil
	}
	return Moment{}, errMoment
}

var (
	amount = regexp.MustCompile(`^(\d+(?:\.\d+)?) ?([a-z]+),? ?`)
	units  = map[string]time.Duration{
		"s": time.Second, "sec": time.Second, "second": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
		"d": 24 * time.Hour, "day": 24 * time.Hour, "ms": time.Millisecond,
	}
)

// longestAgo keeps a sum of amounts within a time.Duration.
const longestAgo = 100 * 365 * 24 * time.Hour

func parseAgo(text string) (ago time.Duration, ok bool) {
	text = strings.TrimPrefix(strings.TrimSuffix(text, "ago"), "-")
	for ok = text != ""; text != ""; {
		m := amount.FindStringSubmatch(text)
		if m == nil {
			return 0, false
		}
		unit, known := units[m[2]]
		if !known {
			unit, known = units[strings.TrimSuffix(m[2], "s")]
		}
		n, _ := strconv.ParseFloat(m[1], 64) // the pattern has checked it
		if !known || n*float64(unit) > float64(longestAgo-ago) {
			return 0, false
		}
		ago, text = ago+time.Duration(n*float64(unit)), text[len(m[0]):]
	}
	return ago, ok
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	in := now.Location()
	if local, ok := strings.CutSuffix(text, " UTC"); ok {
		text, in = local, time.UTC
	}
	today := now.In(in)
	yesterday := today.AddDate(0, 0, -1).Format(time.DateOnly)
	text = strings.NewReplacer("TODAY", today.Format(time.DateOnly), "YESTERDAY", yesterday).Replace(text)
	if t, ok := parseDated(text, in); ok {
		return t, true
	}
	t, ok := parseDated(today.Format(time.DateOnly)+" "+text, in)
	if ok && t.After(now) {
		return parseDated(yesterday+" "+text, in)
	}
	return t, ok
}

func parseDated(text string, in *time.Location) (time.Time, bool) {
	layouts := []string{time.DateOnly}
	for _, between := range []string{"T", " "} {
		for _, clock := range []string{"15:04:05", "15:04"} { // seconds may have a fraction
			for _, zone := range []string{"", "Z07:00", " Z07:00", "Z0700", " Z0700", "Z07"} {
				layouts = append(layouts, time.DateOnly+between+clock+zone)
			}
		}
	}
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, text, in); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

func (m Moment) at() client.At {
	switch {
	case m.Index != nil:
		return client.AtIndex(*m.Index)
	case !m.Time.IsZero():
		return client.AtTime(m.Time)
	}
	return client.Ago(m.Ago)
}

// Of returns a space that reads at the moment. c asks the same cluster over HTTP.
func (m Moment) Of(ctx context.Context, space keyspace.Space, c *client.Client) (keyspace.Space, error) {
	if v2, ok := space.(*keyspace.V2); ok {
		then := *v2
		then.At = m.at()
		return &then, nil
	}
	revision, err := m.revision(ctx, c)
	if err != nil {
		return nil, err
	}
	return space.(*keyspace.V3).At(revision)
}

func (m Moment) revision(ctx context.Context, c *client.Client) (uint64, error) {
	if m.Index != nil {
		return *m.Index, nil
	}
	then, err := c.Moment(ctx, m.at(), "")
	if errors.Is(err, client.ErrNoPast) {
		err = fmt.Errorf("%w. It takes a revision in place of a time", err)
	}
	return then.Revision, err
}
