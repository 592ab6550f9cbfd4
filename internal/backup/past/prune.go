package past

import (
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/diskspace"
)

const (
	// journalFloor is how much each journal may take even if no files are kept.
	journalFloor = 4 << 20
	// minStretch is the least log between two retired snapshots. More of them would take room from
	// the log to save little of a replay.
	minStretch = 32 << 20
	// leastEntry is what an entry counts for in a stretch, even if an extract leaves it out. Without
	// later snapshots the oldest one would stay for ever, with all milestones since.
	leastEntry = 64
	// horizonEvery is how often the milestones are searched for the oldest state that has to be kept.
	horizonEvery = time.Minute
)

// pruner belongs to Run.
type pruner struct {
	horizon uint64 // the log index that was current Options.Keep ago
	looked  time.Time
}

// prune removes what is too old, and then the oldest until the rest fits. It reports whether files
// are left that it could remove.
func (r *pruner) prune(p *Past) (left bool) {
	s := p.stock()
	milestones, records := p.milestones.files(), p.records.files()
	live := func(f file) bool { return !p.retired(f) }
	kept := slices.DeleteFunc(slices.Concat(s.snapshots, s.segments), live)
	if len(kept) == 0 && len(milestones) < 2 && len(records) < 2 {
		return false
	}
	if time.Since(r.looked) >= min(horizonEvery, p.o.Keep) {
		oldest := p.o.Now().Add(-p.o.Keep).UnixNano()
		lower, _ := p.around(func(m milestone) bool { return m.time <= oldest })
		r.horizon, r.looked = lower.raftIndex, time.Now()
	}
	room := p.room(s, sizeOf(kept)+sizeOf(milestones)+sizeOf(records))
	bases := filesFrom(s.bases(), r.horizon)
	var needed []file
	for i, base := range bases {
		files := slices.DeleteFunc(s.from(base, p.retired), live)
		if len(files) == 0 || sizeOf(files)+sizeOf(milestones)+sizeOf(filesFrom(records, base.index)) <= room {
			needed, bases = files, bases[i:]
			p.reportShortened(i > 0, room)
			break
		}
	}
	// The files in use may reach further back than the horizon, and need their journals, too.
	first := r.horizon
	for _, base := range s.bases() {
		if len(slices.DeleteFunc(s.from(base, p.retired), live)) == 0 || len(bases) > 0 && base == bases[0] {
			first = min(first, base.index)
			break
		}
	}
	room -= sizeOf(needed)
	neededMilestones := newest(filesFrom(milestones, first), room)
	needed = slices.Concat(needed, neededMilestones, newest(filesFrom(records, first), room-sizeOf(neededMilestones)))
	var err error
	for _, f := range slices.Concat(kept, milestones, records) {
		if !slices.Contains(needed, f) {
			err = errors.Join(err, p.o.FS.Remove(f.path()))
		}
	}
	p.warn(err)
	return len(kept) > 0 || len(records) > 1
}

// room is how many bytes the past may take, if it takes so many now. It leaves half of what it could
// get, so that a disk which fills up is noticed in time.
func (p *Past) room(s stock, used int64) int64 {
	reserve := int64(diskspace.LeftByPast)
	if n := len(s.snapshots); n > 0 {
		reserve += 2 * s.snapshots[n-1].size
	}
	return max(0, min(p.o.Bytes, (p.member.FreeBytes()+used-reserve)/2))
}

func (p *Past) reportShortened(shortened bool, room int64) {
	if shortened {
		p.shortened.Do(func() {
			p.o.Logger.Warn("undo reaches back less far than --undo-time: raise --undo-size, or free room on the disk",
				zap.Int64("bytes allowed", room))
		})
	}
}

// from returns the files for all states from a base on. Of the snapshots that are optional it has
// those that save enough of a replay.
func (s stock) from(base file, optional func(file) bool) []file {
	files := slices.Clone(filesFrom(s.segments, base.index))
	last := base
	for _, f := range s.snapshots {
		if f.index < base.index {
			continue
		}
		stretch := sizeOf(filesFrom(s.segments, last.index)) - sizeOf(filesFrom(s.segments, f.index))
		stretch = max(stretch, int64(f.index-last.index)*leastEntry)
		if f == base || !optional(f) || stretch >= max(minStretch, f.size) {
			files, last = append(files, f), f
		}
	}
	return files
}

// filesFrom returns the files of a log or a journal that have an index or later ones.
func filesFrom(all []file, index uint64) []file { return all[max(0, lastUpTo(all, index)):] }

// newest returns the last files of a journal that fit, and in any case the one that is written.
func newest(all []file, room int64) []file {
	for len(all) > 1 && sizeOf(all) > max(room, journalFloor) {
		all = all[1:]
	}
	return all
}

func sizeOf(files []file) (bytes int64) {
	for _, f := range files {
		bytes += f.size
	}
	return bytes
}
