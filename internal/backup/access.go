package backup

import (
	"fmt"

	"pando/internal/v3db"
	"pando/store"
)

// AccessWarning says what a restore does to a cluster's users.
const AccessWarning = "users, passwords and revocations go back to the time of the backup too: " +
	"an old password, or a certificate that was revoked since, works again. Repeat those changes"

// v2Users is where the tree has the users of the v2 API. Each holder of a certificate is one.
const v2Users = "/2/users"

// noteUsers wraps the writing of a database, to find out whether that has users.
func noteUsers(write func(file string) error, found *bool) func(file string) error {
	if write == nil {
		return nil
	}
	return func(file string) (err error) {
		if err = write(file); err == nil {
			*found, err = v3db.HasUsers(file)
		}
		return err
	}
}

// warnOfAccess cannot know what has changed since the backup, so it warns if there are users at all.
func (r *Restore) warnOfAccess(v *store.View, v3Users bool) {
	_, noV2Users := v.Lookup(v2Users)
	if r.Warnings != nil && !r.Order.IsSurvivor() && (v3Users || noV2Users == nil) {
		fmt.Fprintln(r.Warnings, "warning:", AccessWarning)
	}
}
