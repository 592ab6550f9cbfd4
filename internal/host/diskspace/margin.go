package diskspace

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"pando/internal/host/fsys"
	"pando/internal/host/syscalls"
)

const (
	// Spare is how many bytes a Margin keeps. The file gets spareStep more at a time.
	Spare     = 20 << 20
	spareStep = 4 << 20
	// LookEvery is how often the system is asked, unless the file grows.
	LookEvery = time.Second
)

// Forecast is the room of a file.
type Forecast struct {
	Free    int64 // bytes of the disk that anybody may take
	Limit   int64 // the size that the file can reach, with those and with its margin
	InPlace bool  // overwriting a part of the file needs no room
}

// Margin keeps room for a file, so that it can still be written when others have filled the disk.
// The room is at the end of the file if blocks there are of use, and in a Reserve if they may not
// be enough. Any goroutine may call its methods.
type Margin struct {
	fs   fsys.FS
	path string

	mu       sync.Mutex
	last     Forecast
	looked   time.Time
	validTo  int64 // the size of the file at which last is out of date
	reserve  Reserve
	spending int  // calls of Spend that are under way
	spent    bool // a write has failed, and the disk has been short of room since
	closed   bool
}

// NewMargin returns the margin of a file, which need not exist yet.
func NewMargin(fs fsys.FS, path string) *Margin { return &Margin{fs: fs, path: path} }

// Look renews the margin of a file that is used up to size and is about to grow by more bytes. A
// size of 0 says that there is no file. Most calls make no system call.
func (m *Margin) Look(size, more int64) Forecast {
	m.mu.Lock()
	defer m.mu.Unlock()
	if size+more > m.validTo || time.Since(m.looked) >= LookEvery {
		m.last, m.looked = m.renew(size, more), time.Now()
	}
	return m.last
}

func (m *Margin) renew(size, more int64) Forecast {
	dir := filepath.Dir(m.path)
	m.validTo = 0
	if size == 0 || m.closed {
		return Forecast{Free: Free(dir)}
	}
	end := m.extend(size, more+Spare)
	if m.validTo = size + more + spareStep; end.bytes >= more+Spare {
		m.validTo = size + end.bytes - Spare
	}
	free := Free(dir)
	if end.refused && free >= more+Spare+spareStep {
		free = 0 // a quota is used up
	}
	if free >= LeftByPuts && m.spending == 0 {
		m.spent = false
		if end.bytes < Spare || !end.private {
			err := m.reserve.Keep(m.fs, m.path+".tmp.reserve", Spare)
			if free = Free(dir); fsys.NoRoom(err) {
				free = 0
			}
		}
	}
	if m.spent && !end.private { // the file shares its blocks, and the next write may be anywhere in it
		end = tail{}
	}
	return Forecast{Free: free, Limit: size + free + max(end.bytes, m.reserve.size), InPlace: end.inPlace}
}

// tail describes the blocks of a file beyond its used part.
type tail struct {
	bytes   int64
	refused bool // the disk gives no more
	inPlace bool // the file system overwrites blocks that are not shared
	private bool // it never shares blocks between files
}

// extend asks for blocks beyond size, if the file has fewer than it wants.
func (m *Margin) extend(size, want int64) tail {
	f, err := m.fs.OpenFile(m.path, os.O_RDWR, 0)
	if err != nil {
		return tail{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !f.InPlace() {
		return tail{}
	}
	size = min(size, info.Size()) // the caller may have measured the file that this one replaces
	end := tail{inPlace: true, private: syscalls.NeverSharesBlocks(m.path)}
	if occupied(f) < size+want {
		end.refused = fsys.NoRoom(allocate(f, size, want+spareStep))
	}
	end.bytes = max(0, occupied(f)-size)
	return end
}

// Spend frees the reserve for a write that has found no room. It is not taken again before write
// returns.
func (m *Margin) Spend(write func() error) error {
	m.change(func() {
		m.reserve.Release()
		m.spending++
		m.spent = true
	})
	defer m.change(func() { m.spending-- })
	return write()
}

// Replaced is called when another file has taken the name.
func (m *Margin) Replaced() { m.change(func() { m.spent = false }) }

// Close frees the reserve for good.
func (m *Margin) Close() {
	m.change(func() {
		m.reserve.Release()
		m.closed = true
	})
}

// change makes a change that outdates the last forecast.
func (m *Margin) change(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
	m.looked = time.Time{}
}
