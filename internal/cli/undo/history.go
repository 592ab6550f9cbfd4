package undo

import (
	"context"
	"time"

	"pando/client"
)

// SinceOf returns a moment that is not an index in the form of client.HistoryOptions.Since.
func SinceOf(m Moment) string {
	if m.Time.IsZero() {
		return m.Ago.String()
	}
	return m.Time.Format(time.RFC3339Nano)
}

// HasChanges reports whether the cluster's history has any change that matches o.
func HasChanges(ctx context.Context, c *client.Client, o client.HistoryOptions) (found bool, err error) {
	o.NoRefusals, o.Last = true, 1
	_, err = c.History(ctx, o, func(client.Record) error {
		found = true
		return context.Canceled
	})
	return found, err
}
