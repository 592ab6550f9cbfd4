package duration

import (
	"errors"
	"regexp"
	"strings"
	"time"
)

var (
	unixTime = regexp.MustCompile(`^@\d+(\.\d+)?$`) // as date and journalctl take it
	weekday  = regexp.MustCompile(`^(MON|TUE|WED|THU|FRI|SAT|SUN),? `)
)

// ErrZone is the error of ParseDate for an abbreviation such as CET, which several zones may have.
var ErrZone = errors.New("names a time zone that is not this machine's: write an offset such as +01:00, or UTC")

var errDate = errors.New("must be a time with a date")

// ParseDate reads a time that has a date, or a Unix time after an @. in is the zone of a time that
// names none.
func ParseDate(text string, in *time.Location) (time.Time, error) {
	text = strings.ToUpper(strings.Join(strings.Fields(text), " "))
	if unixTime.MatchString(text) {
		since, err := time.ParseDuration(text[1:] + "s")
		return time.Unix(0, 0).Add(since), err
	}
	if local, ok := strings.CutSuffix(text, " UTC"); ok {
		text, in = local, time.UTC
	}
	return parseDated(weekday.ReplaceAllString(text, ""), in)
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
			all = append(all, "Jan 2 "+clock+zone+" 2006", "2 Jan "+clock+zone+" 2006")
		}
	}
	return all
}

func parseDated(text string, in *time.Location) (time.Time, error) {
	for _, layout := range layouts() {
		t, err := time.ParseInLocation(layout, text, in)
		if err != nil {
			continue
		}
		// Package time takes the name of a zone that it does not know for UTC.
		onlyName := strings.Contains(layout, "MST") && !strings.Contains(layout, "-0700")
		name, _ := t.Zone()
		if onlyName && t.Location() != in && name != "UTC" && name != "GMT" {
			return time.Time{}, ErrZone
		}
		return t, nil
	}
	return time.Time{}, errDate
}
