package datadir

import (
	"errors"
	"io/fs"
	"syscall"
)

var (
	// ErrDamaged is the class of errors which say that a member's files are damaged, missing, or do not
	// fit each other. A failed write, wrong permissions and a full disk are not of it.
	ErrDamaged = errors.New("the data directory is damaged")
	// ErrDatabase is the part of that class which is about the v3 database: errors.Is finds both.
	ErrDatabase = Damaged(errors.New("the v3 database is damaged"))
	// ErrMixed is the part of that class in which a disk has returned after its member was repaired.
	ErrMixed = Damaged(errors.New("one of this member's two disks is from before a repair"))
	// ErrNotMounted is no damage: the files are most likely whole.
	ErrNotMounted = errors.New("a disk is not mounted")
)

// Damaged adds the class ErrDamaged to an error. Its message and causes stay, and nil stays nil.
func Damaged(err error) error { return classify(err, ErrDamaged) }

// DamagedDatabase is Damaged with the class ErrDatabase.
func DamagedDatabase(err error) error { return classify(err, ErrDatabase) }

func classify(err, class error) error {
	if err == nil {
		return nil
	}
	return &classified{err, class}
}

type classified struct {
	error
	class error
}

func (c *classified) Unwrap() []error { return []error{c.error, c.class} }

// Unreadable is for an error of reading a file that this process has written. It is Damaged if the
// file is gone or the disk does not give it back. Other errors stay as they are.
func Unreadable(err error) error {
	for _, lost := range []error{fs.ErrNotExist, syscall.EIO, syscall.EBADMSG} {
		if errors.Is(err, lost) {
			return Damaged(err)
		}
	}
	return err
}

// ErrDisplaced is the class of errors which say that the names of a running member's files are no
// longer its own. It must not write or remove anything by those names.
var ErrDisplaced = errors.New("the data directory was moved or replaced")

// Taken is ErrDisplaced for a file that somebody else has put among those of a member.
func Taken(name string) error {
	return classify(errors.New(name+" was not written by this member: stop the server that uses it, "+
		"if there is one, and move its files away"), ErrDisplaced)
}

// ErrHidden is ErrDisplaced for a directory that is beneath a mount point now. Either side may have
// the only copy of some writes, so the message does not say which one to give up.
var ErrHidden = classify(errors.New("hidden by a disk that was mounted over it. If that is this "+
	"member's own disk, see docs/reference/troubleshooting.md#a-disk-that-is-mounted-late. "+
	"Keep the hidden files, which may have the latest writes"), ErrDisplaced)

// moved is ErrDisplaced for a directory that is elsewhere now.
func moved(dir, to string) error {
	return classify(errors.New(dir+" was moved to "+to+": move it back, or restart this member on the new place"), ErrDisplaced)
}

// ErrNotInPlace is why a member refuses writes while its next start would not find them.
var ErrNotInPlace = errors.New("the files of this member are not in its data directory")
