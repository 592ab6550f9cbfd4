package machine

import (
	"bytes"
	"strings"

	"pando/store"
	"pando/store/share"
)

// authRecords is where the v2 API keeps its users, roles and switch.
const authRecords = "/2/"

// narrowing are the v3 requests that can take a right away. A granted permission replaces that of
// the same range, and without v3's passwords those of v2 count.
var narrowing = map[string]bool{
	"auth_enable": true, "auth_disable": true,
	"auth_user_delete": true, "auth_user_change_password": true, "auth_user_revoke_role": true,
	"auth_role_delete": true, "auth_role_grant_permission": true, "auth_role_revoke_permission": true,
}

// ChangesRules reports whether a request that was admitted before an entry may have to be refused
// after it. It is raft.Config.IsFence, and reads only the beginning of a write of keys.
func ChangesRules(data []byte) bool {
	method, path, isV2 := store.Peek(data)
	if !isV2 {
		name, _ := v3Kind(data)
		return strings.HasPrefix(name, "auth_") && narrowing[name]
	}
	sharing := string(method) == store.MethodPando || string(method) == store.MethodShareStep
	if !sharing && !bytes.HasPrefix(path, []byte(authRecords)) {
		return false
	}
	c, err := store.UnmarshalShared(data)
	if sharing {
		return err == nil && (share.BeginsSharing(&c) || share.EndsSharing(&c))
	}
	creates := c.PrevExist != nil && !*c.PrevExist // a new user or role only adds rights
	return err == nil && !creates && c.Method != store.MethodQGet
}
