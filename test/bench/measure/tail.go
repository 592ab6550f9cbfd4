package measure

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"pando/internal/wait"
	"pando/test/harness/server"
)

// tailLoads are paced PUTs. Each load lasts for so many times Form.Tail that Pando begins at least eight
// log segments, and writes two snapshots or more.
var tailLoads = []struct {
	name              string
	rate, size, times int
}{
	{"large", 1000, 4096, 1},
	{"small", 5000, valueSize, 3},
}

// tail measures the slowest PUTs on new servers, over a time in which their work in the background recurs.
func tail(members int) func(*Bench, context.Context, string) {
	return func(b *Bench, ctx context.Context, name string) {
		b.inTurns(ctx, name, 0, b.Form.fewRounds(), func(t *turn) (all figures) {
			for _, l := range tailLoads {
				syscall.Sync()
				wait.Sleep(ctx, b.Form.Tail/2) // a disk stalls for some seconds after the last load's files are removed
				var servers []*server.Server
				if members == 1 {
					servers = append(servers, t.start())
				} else {
					servers = t.leaderFirst(t.startThree())
				}
				found := t.during(time.Duration(l.times)*b.Form.Tail, servers, "put", 4*busy,
					"--rate", fmt.Sprint(l.rate), "--value-size", fmt.Sprint(l.size))
				all = all.with(found.figures().named(l.name))
				for _, s := range servers {
					s.Kill()
				}
			}
			return all
		})
	}
}
