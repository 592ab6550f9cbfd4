package v3

import (
	"errors"
	"path/filepath"
	"testing"
	"time"
)

// TestEntriesWaitForRoom: without room on the disk an entry waits until there is some, or until Stop.
func TestEntriesWaitForRoom(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	full := func() { // as after a look at a full disk
		d.disk.looked, d.disk.held, d.disk.scarce = time.Now(), 0, true
	}
	full()
	if _, _, err := d.Apply(6, 1, entry(t, 6, "k"), true); err != nil { // the next look finds the room that there is
		t.Error(err)
	}
	if d.disk.held < spare {
		t.Errorf("%d bytes are held", d.disk.held)
	}
	full()
	d.disk.looked = d.disk.looked.Add(time.Hour) // no look comes, however long the commits take
	d.Stop()
	if _, _, err := d.Apply(7, 1, entry(t, 7, "k"), true); !errors.Is(err, ErrStopped) {
		t.Errorf("after Stop: %v", err)
	}
	if at := d.index.ConsistentIndex(); at != 6 {
		t.Errorf("the database is at %d: an entry that was not carried out is never tried again", at)
	}
}
