package v3db

import "errors"

var errNoDatabaseCame = errors.New("the leader has sent no database, although the v3 API is open")

// Install replaces everything by the database that came with a snapshot from the leader, which is "" if none came. Watches go on.
// It is called by whoever applies the log, behind all entries that the snapshot covers.
func (d *Database) Install(file string) error {
	if file == "" {
		if d.IsOpen() {
			return errNoDatabaseCame
		}
		return nil
	}
	if before := d.current.Load(); before != nil {
		before.Retire() // or a defragmentation would rename its copy over the new file
	}
	d.replace.Lock()
	defer d.replace.Unlock()
	if err := d.take(file); err != nil {
		return err
	}
	if _, err := d.look(); err != nil {
		return err
	}
	if d.IsOpen() {
		return d.reopen()
	}
	if err := d.open(); err != nil {
		return err
	}
	close(d.opened)
	return nil
}

// reopen has everything read the file that is there now. Leases come before keys, which are attached to them.
func (d *Database) reopen() error {
	before := d.backend()
	b := d.openFile()
	d.lessor.Recover(b, d.deleter)
	if err := d.openKeys(b); err != nil {
		return err
	}
	b.SetTxPostLockInsideApplyHook(d.advance)
	d.auth.install(b)
	d.closing.Go(func() { // when the last reader has ended
		if err := before.Close(); err != nil {
			d.log.Warn("the database before a snapshot cannot be closed")
		}
	})
	return d.prepareToApply()
}
