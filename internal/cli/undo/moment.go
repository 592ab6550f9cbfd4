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
	"pando/internal/cli/keyspace"
	"pando/internal/host/duration"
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
	if number, ok := strings.CutPrefix(text, "revision:"); ok { // as history prints it among indexes
		return Moment{}, fmt.Errorf("that is of the v3 API: write %s, with --v3", number)
	}
	if number, ok := strings.CutPrefix(text, "index:"); ok {
		return Moment{}, fmt.Errorf("that is of the v2 API: write %s, without --v3", number)
	}
	if seconds, ok := strings.CutPrefix(text, "@"); ok { // as date and journalctl take a Unix time
		if since, err := time.ParseDuration(seconds + "s"); err == nil && unixTime.MatchString(seconds) {
			return Moment{Time: time.Unix(0, 0).Add(since)}, nil
		}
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
	unixTime = regexp.MustCompile(`^\d+(\.\d+)?$`)
	article  = regexp.MustCompile(`^an? `)
	weekday  = regexp.MustCompile(`^(MON|TUE|WED|THU|FRI|SAT|SUN),? `)
)

const longestAgo = 100 * 365 * 24 * time.Hour

func parseAgo(text string) (ago time.Duration, ok bool) {
	if text == "now" {
		return 0, true
	}
	text = article.ReplaceAllString(strings.TrimPrefix(strings.TrimSuffix(text, "ago"), "-"), "1 ")
	ago, err := duration.Parse(text, duration.NoUnit)
	return ago, err == nil && ago <= longestAgo && !strings.ContainsAny(text, "+-")
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	in := now.Location()
	if local, ok := strings.CutSuffix(text, " UTC"); ok {
		text, in = local, time.UTC
	}
	today := now.In(in)
	yesterday := today.AddDate(0, 0, -1).Format(time.DateOnly)
	text = strings.NewReplacer("TODAY", today.Format(time.DateOnly), "YESTERDAY", yesterday).Replace(text)
	if t, ok := parseDated(weekday.ReplaceAllString(text, ""), in); ok {
		return t, true
	}
	t, ok := parseDated(today.Format(time.DateOnly)+" "+text, in)
	if ok && t.After(now) {
		return parseDated(yesterday+" "+text, in)
	}
	return t, ok
}

// layouts are the spellings of a time with a date: those of ISO 8601, and what date, mail and logs
// print. None has the day and the month as two numbers before the year, which nations read differently.
func layouts() []string {
	all := []string{time.DateOnly, "2006/01/02", "20060102T150405Z0700"}
	clocks := []string{"15:04:05", "15:04", "3:04:05PM", "3:04:05 PM", "3:04PM", "3:04 PM", "3PM", "3 PM"}
	for _, clock := range clocks { // seconds may have a fraction
		for _, zone := range []string{"", "Z07:00", " Z07:00", "Z0700", " Z0700", "Z07", " Z07", " -0700 MST", " MST"} {
			for _, date := range []string{"2006-01-02T", "2006-01-02 ", "2006/01/02 ", "2 Jan 2006 "} {
				all = append(all, date+clock+zone)
			}
			all = append(all, "Jan 2 "+clock+zone+" 2006")
		}
	}
	return all
}

func parseDated(text string, in *time.Location) (time.Time, bool) {
	for _, layout := range layouts() {
		t, err := time.ParseInLocation(layout, text, in)
		if err != nil {
			continue
		}
		// Package time takes the name of a zone that it does not know for UTC.
		onlyName := strings.Contains(layout, "MST") && !strings.Contains(layout, "-0700")
		name, _ := t.Zone()
		return t, !onlyName || t.Location() == in || name == "UTC" || name == "GMT"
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
