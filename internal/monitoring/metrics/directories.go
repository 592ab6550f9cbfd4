package metrics

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"pando/client"
)

const (
	// maxDirectories is how many are told apart. Others count for otherDirectory.
	maxDirectories   = 100
	maxWithShares    = 1000 // a share's counts tell when v2 has left it, so they have room of their own
	maxDirectoryName = 128  // bytes
	otherDirectory   = "other"
)

// directories count requests. Looking one up takes no lock: the map is replaced by a larger one when there is a new directory.
type directories struct {
	known atomic.Pointer[map[string]*use]
	mu    sync.Mutex // held while it is replaced
	// secret says whether a scrape must not show names; nil: it may.
	secret func() bool
	// shares lists the shared directories; nil: there are none.
	shares func() []string
}

type use struct{ v2, v3 atomic.Uint64 }

// of returns the counters of the directory that a key is in. A key at the top stands for itself.
func (d *directories) of(key string) *use {
	if end := strings.IndexByte(key[min(1, len(key)):], '/'); end >= 0 {
		key = key[:end+1]
	}
	if len(key) > maxDirectoryName || !utf8.ValidString(key) {
		key = otherDirectory
	}
	known := *d.known.Load()
	if u := known[key]; u != nil {
		return u
	}
	if key == "\x00" { // v3's name for the first key of all
		return d.of("/")
	}
	// With a NUL byte in a label, grep would take /metrics for a binary file.
	if strings.ContainsRune(key, 0) || !d.hasRoom(len(known), key) {
		return known[otherDirectory]
	}
	return d.add(strings.Clone(key))
}

// hasRoom reports whether a directory is told apart when so many others are.
func (d *directories) hasRoom(others int, name string) bool {
	if others <= maxDirectories || others > maxWithShares || d.shares == nil {
		return others <= maxDirectories
	}
	return slices.ContainsFunc(d.shares(), func(dir string) bool {
		rest, within := strings.CutPrefix(dir, name)
		return within && (rest == "" || rest[0] == '/')
	})
}

func (d *directories) add(name string) *use {
	d.mu.Lock()
	defer d.mu.Unlock()
	more := maps.Clone(*d.known.Load())
	if more[name] == nil {
		if !d.hasRoom(len(more), name) {
			name = otherDirectory
		} else {
			more[name] = new(use)
			d.known.Store(&more)
		}
	}
	return more[name]
}

// KeyV2 counts a request about a key of the v2 API.
func (m *Metrics) KeyV2(key string) { m.directories.of(key).v2.Add(1) }

// KeyV3 counts a request about a key of the v3 API.
func (m *Metrics) KeyV3(key string) { m.directories.of(key).v3.Add(1) }

// HideDirectories makes scrapes count all directories as one for as long as secret returns true. It
// is called before the first scrape.
func (m *Metrics) HideDirectories(secret func() bool) { m.directories.secret = secret }

// CountShares makes sure that the directories with these shares are counted, however many others there
// are. It is called before the first request.
func (m *Metrics) CountShares(shares func() []string) { m.directories.shares = shares }

// Directories lists them by name.
func (m *Metrics) Directories() []client.Directory { return m.directories.list() }

func (d *directories) list() []client.Directory {
	list := []client.Directory{}
	for name, u := range *d.known.Load() {
		if d := (client.Directory{Directory: name, V2: u.v2.Load(), V3: u.v3.Load()}); d.V2+d.V3 > 0 {
			list = append(list, d)
		}
	}
	slices.SortFunc(list, func(a, b client.Directory) int { return cmp.Compare(a.Directory, b.Directory) })
	return list
}

var directoryRequests = describe("pando_directory_requests_total",
	"Requests for keys, counted by the top-level directory of the key.", "api", "directory")

func (d *directories) collect(to samples) {
	list := d.list()
	if d.secret != nil && d.secret() {
		sum := client.Directory{Directory: otherDirectory}
		for _, d := range list {
			sum.V2 += d.V2
			sum.V3 += d.V3
		}
		list = []client.Directory{sum}
	}
	for _, d := range list {
		to.counterIfUsed(directoryRequests, d.V2, "v2", d.Directory)
		to.counterIfUsed(directoryRequests, d.V3, "v3", d.Directory)
	}
}
