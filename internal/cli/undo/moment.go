package undo

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"pando/client"
	"pando/config/duration"
	"pando/internal/cli/keyspace"
)

// Moment is an index, a time, or a while ago. For the v3 API an index is a revision.
type Moment struct {
	Index *uint64
	Time  time.Time
	Ago   time.Duration
}

// MomentVar defines a flag that takes an index, a time, or a while ago.
func MomentVar(f *flag.FlagSet, to **Moment, name, usage string) {
	f.Func(name, usage, func(text string) error {
		m, err := ParseMoment(text, time.Now())
		*to = &m
		return err
	})
}

var errMoment = errors.New(`must be an index, a time such as 21:30 or "2026-12-25 21:30", or a while such as 10m`)

// ParseMoment reads what a person has typed. A time without a zone is in that of now, and one
// without a date is the last such time.
func ParseMoment(text string, now time.Time) (Moment, error) {
	text = strings.Join(strings.Fields(text), " ")
	if index, err := strconv.ParseUint(text, 10, 64); err == nil {
		return Moment{Index: &index}, nil
	}
	if number, ok := strings.CutPrefix(text, "revision:"); ok { // as history prints it among indexes
		return Moment{}, fmt.Errorf("that is of the v3 API: write %s, with --v3", number)
	}
	if number, ok := strings.CutPrefix(text, "index:"); ok {
		return Moment{}, fmt.Errorf("that is of the v2 API: write %s, without --v3", number)
	}
	if ago, ok := parseAgo(strings.ToLower(text)); ok {
		return Moment{Ago: ago}, nil
	}
	t, err := parseTime(strings.ToUpper(text), now)
	switch {
	case errors.Is(err, duration.ErrZone):
		return Moment{}, err
	case err != nil || text == "" || t.IsZero():
		return Moment{}, errMoment
	}
	return Moment{Time: t}, nil
}

var article = regexp.MustCompile(`^an? `)

const longestAgo = 100 * 365 * 24 * time.Hour

func parseAgo(text string) (ago time.Duration, ok bool) {
	if text == "now" {
		return 0, true
	}
	text = article.ReplaceAllString(strings.TrimPrefix(strings.TrimSuffix(text, "ago"), "-"), "1 ")
	ago, err := duration.Parse(text, duration.NoUnit)
	return ago, err == nil && ago <= longestAgo && !strings.ContainsAny(text, "+-")
}

func parseTime(text string, now time.Time) (time.Time, error) {
	in := now.Location()
	if local, ok := strings.CutSuffix(text, " UTC"); ok {
		text, in = local, time.UTC
	}
	today := now.In(in)
	yesterday := today.AddDate(0, 0, -1).Format(time.DateOnly)
	text = strings.NewReplacer("TODAY", today.Format(time.DateOnly), "YESTERDAY", yesterday).Replace(text)
	t, err := duration.ParseDate(text, in)
	switch {
	case err == nil && t.After(now):
		return lastOccurrence(text, today)
	case err == nil, errors.Is(err, duration.ErrZone):
		return t, err
	}
	t, err = lastOccurrence(today.Format(time.DateOnly)+" "+text, today)
	if err == nil && t.After(now) {
		return lastOccurrence(yesterday+" "+text, today)
	}
	return t, err
}

// lastOccurrence parses a time with a date. When clocks go back, an hour occurs twice, and package
// time may choose either occurrence. This function chooses the last one that is not in the future.
func lastOccurrence(text string, now time.Time) (time.Time, error) {
	for _, day := range []time.Time{now, now.AddDate(0, 0, -1)} {
		name, offset := day.Zone()
		t, err := duration.ParseDate(text, time.FixedZone(name, offset))
		_, offsetThen := t.In(now.Location()).Zone()
		if err == nil && offsetThen == offset && !t.After(now) {
			return t.In(now.Location()), nil
		}
	}
	return duration.ParseDate(text, now.Location())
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
		return &keyspace.V2{Client: v2.Client, Warn: v2.Warn, At: m.at()}, nil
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
