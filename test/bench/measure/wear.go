package measure

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"pando/test/harness/server"
)

// wear measures how many bytes a new server writes for each PUT, while one client overwrites one key.
// Then the server is killed and restarted.
func wear(b *Bench, ctx context.Context, name string) {
	for _, l := range []struct {
		name         string
		size, writes int
	}{{"small", 200, 4000}, {"large", 64 << 10, 4000}, {"huge", 1_000_000, 500}} {
		writes := l.writes * b.Form.largeKeys() / largeKeys
		b.inTurns(ctx, name, 0, b.Form.Fills, func(t *turn) figures {
			return t.wear(formOf(l.size), writes).named(l.name)
		})
	}
}

func (t *turn) wear(form string, writes int) figures {
	s := t.start()
	t.settle(s)
	device, process := deviceWrites(s.Dir), processWrites(s)
	t.check(newCaller(t.ctx, t.owner, s.Endpoint, nil, false).overwrite(form, writes, 0))
	t.settle(s)
	values := map[string]float64{"resident-bytes": float64(s.Memory("VmHWM"))}
	for name, written := range map[string]float64{
		"device-bytes": deviceWrites(s.Dir) - device, "process-bytes": processWrites(s) - process,
	} {
		if written > 0 {
			values[name] = written / float64(writes)
		}
	}
	s.Kill()
	began := time.Now()
	s = server.Launch(t, server.Options{Binary: t.subject.path, Args: t.subject.args, Dir: s.Dir})
	t.ready(s)
	_, err := newCaller(t.ctx, t.owner, s.Endpoint, nil, false).call("GET", "/key?quorum=true", "")
	t.check(err)
	values["crash-us"] = float64(time.Since(began).Microseconds())
	return figures{values: values}
}

// deviceWrites is how many bytes all programs have written to the device of a directory, or 0 if the
// system does not say.
func deviceWrites(dir string) float64 {
	const sectorsWritten, sectorSize = 6, 512
	var file unix.Stat_t
	if err := unix.Stat(dir, &file); err != nil {
		return 0
	}
	device := uint64(file.Dev)
	stat, _ := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device)))
	fields := strings.Fields(string(stat))
	if len(fields) <= sectorsWritten {
		return 0
	}
	sectors, _ := strconv.ParseFloat(fields[sectorsWritten], 64)
	return sectors * sectorSize
}

// processWrites is how many bytes of the page cache a server has made dirty, which iotop shows as its
// writes. It is 0 if the system does not say.
func processWrites(s *server.Server) float64 {
	p, err := procfs.NewProc(s.PID())
	if err != nil {
		return 0
	}
	counted, _ := p.IO()
	return float64(counted.WriteBytes)
}
