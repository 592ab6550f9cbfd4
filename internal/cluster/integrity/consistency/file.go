package consistency

import (
	"reflect"
	"sync"

	"pando/internal/member/verdict"
)

// verdictFile is the verdict in the data directory. Any goroutine may call its methods after load.
type verdictFile struct {
	dataDir string

	mu    sync.Mutex // held while the file is written
	saved verdict.Verdict
}

// load reads the file. It ignores the verdict of another member, which a copied directory has.
func (f *verdictFile) load(dataDir string, member uint64) error {
	stored, err := verdict.Load(dataDir)
	if err != nil {
		return err
	}
	f.dataDir, f.saved = dataDir, verdict.Verdict{Member: member}
	if stored.Member == member {
		f.saved = *stored
	}
	return nil
}

// last returns what the file says.
func (f *verdictFile) last() verdict.Verdict {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.saved
}

// update changes the file. The change is durable when it returns nil, and dropped otherwise.
func (f *verdictFile) update(change func(*verdict.Verdict)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.saved
	if change(&next); reflect.DeepEqual(next, f.saved) {
		return nil
	}
	if err := next.Save(f.dataDir); err != nil {
		return err
	}
	f.saved = next
	return nil
}
