package wait

import (
	"context"
	"time"
)

const (
	// Hashing sleeps for pause after each stint, so that requests go on with one processor too.
	stint, pause = 2 * time.Millisecond, time.Millisecond
	// clockBytes is how much is hashed between two looks at the clock.
	clockBytes = 64 << 10
)

// Pacer returns a function that is told how many bytes were hashed. It fails once ctx has ended.
func Pacer(ctx context.Context) func(bytes int) error {
	hashed, since := 0, time.Now()
	return func(bytes int) error {
		if hashed += bytes; hashed < clockBytes {
			return nil
		}
		if hashed = 0; time.Since(since) > stint {
			time.Sleep(pause)
			since = time.Now()
		}
		return ctx.Err()
	}
}
