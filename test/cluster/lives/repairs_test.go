//go:build long

package lives

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/timing"
)

// firstRepairSeed is the first seed whose members have --repair, and whose files get damaged. No step
// tells the cluster of that.
const firstRepairSeed = 40_000_000_000

var repairSteps = []step{
	{"flip bits", 6, func(l *life) { l.damage(l.inFiles(l.flipBit)) }, nil, nil},
	{"truncate files", 4, func(l *life) { l.damage(l.inFiles(l.truncate)) }, nil, nil},
	{"delete files", 4, func(l *life) { l.damage(l.inFiles(os.Remove)) }, nil, nil},
	{"empty a disk", 4, func(l *life) { l.damage(l.empty) }, nil, nil},
	{"roll a disk back", 4, (*life).rollBack, nil, nil},
}

func repairPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: current, repairs: true, voters: 3, managed: r.IntN(3) == 0, snapshots: r.IntN(2) == 0}
	others := named("replace the lease", "compact", "switch the share", "kill all", "lag", "switch snapshots")
	if !now.managed {
		now.voters = pick(r, []int{3, 3, 5})
		others = append(others, named("switch v2 passwords", "switch v3 passwords")...)
	}
	return randomPlan(seed, r, slices.Concat(repairSteps, others), now)
}

// damage spoils the directories of a minority.
func (l *life) damage(spoil func(*member) error) {
	l.damageThese(spoil, l.some(len(l.members)/2)...)
}

// damageThese may kill the victims during their repair, and the others once, too.
func (l *life) damageThese(spoil func(*member) error, victims ...*member) {
	l.kill(victims...)
	l.awaitWrites(2)
	for _, m := range victims {
		l.note("%s", m.Name)
		// A member that has these files refuses a second repair within the hour.
		if err := errors.Join(os.RemoveAll(filepath.Join(m.Dir, "member.damaged")), spoil(m)); err != nil {
			l.t.Fatal(err)
		}
	}
	for range l.random.IntN(4) {
		l.launch(victims...)
		moment, killed := time.Duration(l.random.IntN(1500))*time.Millisecond, victims
		timing.Hold(moment)
		if l.random.IntN(4) == 0 {
			killed = l.members
		}
		l.note("kill -9 of %d members at %v into the start", len(killed), moment)
		l.kill(killed...)
		l.launch(slices.DeleteFunc(slices.Clone(killed), func(m *member) bool { return slices.Contains(victims, m) })...)
	}
	l.start(victims...)
	l.awaitOwnComparison()
	for _, m := range l.members {
		l.await("the end of the alarms at "+m.Name, func() error {
			r, err := m.Alarm(l.ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
			if len(r.GetAlarms()) > 0 {
				return fmt.Errorf("%v", r.Alarms)
			}
			return err
		})
	}
}

// inFiles spoils one file that holds keys, and any two files of a member.
func (l *life) inFiles(spoil func(name string) error) func(*member) error {
	return func(m *member) (err error) {
		var chosen []string
		for _, patterns := range [][]string{{"member/wal/*.wal", "member/snap/*"}, {"member/*", "repair"}, {"member/*/*"}} {
			var files []string
			for _, pattern := range patterns {
				found, _ := filepath.Glob(filepath.Join(m.Dir, pattern)) // the patterns are valid
				files = append(files, found...)
			}
			chosen = append(chosen, pick(l.random, files))
		}
		for _, name := range chosen {
			if info, gone := os.Stat(name); gone == nil && !info.IsDir() && info.Size() > 0 {
				l.note("  %s", strings.TrimPrefix(name, m.Dir))
				err = errors.Join(err, spoil(name))
			}
		}
		return err
	}
}

// usedByte is a random place in a file that is not zero, if there is one.
func (l *life) usedByte(content []byte) int {
	used := bytes.TrimRight(content, "\x00")
	for len(used) > 0 {
		if at := l.random.IntN(len(used)); used[at] != 0 {
			return at
		}
	}
	return 0
}

func (l *life) flipBit(name string) error {
	content, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	content[l.usedByte(content)] ^= 1 << l.random.IntN(8)
	return os.WriteFile(name, content, 0o600)
}

func (l *life) truncate(name string) error {
	content, err := os.ReadFile(name)
	return cmp.Or(err, os.Truncate(name, int64(l.usedByte(content))))
}

// empty leaves a self-managed member its certificates, so that it needs no token.
func (l *life) empty(m *member) error {
	if l.stage.managed || l.coin() {
		return os.RemoveAll(filepath.Join(m.Dir, "member"))
	}
	m.Wipe()
	return nil
}

func (l *life) rollBack() {
	m, earlier := pick(l.random, l.members), filepath.Join(l.t.TempDir(), "copy")
	l.kill(m)
	copied := errors.Join(os.RemoveAll(filepath.Join(m.Dir, "member.damaged")), os.CopyFS(earlier, os.DirFS(m.Dir)))
	l.start(m)
	l.write()
	l.damageThese(func(m *member) error { return errors.Join(copied, os.RemoveAll(m.Dir), os.Rename(earlier, m.Dir)) }, m)
}
