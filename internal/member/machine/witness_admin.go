package machine

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/raft/v3/raftpb"

	"pando/eventhistory"
	"pando/internal/monitoring/audit"
	"pando/internal/security/traffic"
	"pando/raft"
	"pando/store"
	"pando/store/share"
)

// manage records a change that is not about a key.
func (w *witness) manage(action, name, detail string) {
	r := w.next(0, action, name)
	r.Detail = detail
	w.log.Add(&r)
}

// recordUsersV2 records an event of the tree if it is about v2's users, roles or passwords.
func (w *witness) recordUsersV2(e *eventhistory.Event) {
	path, ok := strings.CutPrefix(e.Node.Key, authRecords)
	if !ok || e.Node.Dir {
		return
	}
	kind, name, _ := strings.Cut(path, "s/") // users/NAME or roles/NAME
	switch {
	case path == "enabled" && valueOf(&e.Node) == "true":
		w.manage("auth-enable", "", "")
	case path == "enabled" && valueOf(e.PrevNode) == "true":
		w.manage("auth-disable", "", "")
	case kind != "user" && kind != "role":
	case e.Node.Value == nil:
		w.manage(kind+"-remove", name, "")
	case e.PrevNode == nil:
		w.manage(kind+"-add", name, describeV2(valueOf(&e.Node), ""))
	default:
		w.manage(kind+"-change", name, describeV2(valueOf(&e.Node), valueOf(e.PrevNode)))
	}
}

// recordEnrollment records an event of the tree if it is about a token or a certificate of package
// enroll. A token is named by its ID, which is no secret.
func (w *witness) recordEnrollment(e *eventhistory.Event) {
	token, isToken := strings.CutPrefix(e.Node.Key, "/0/enrollment/tokens/")
	holder, isHolder := strings.CutPrefix(e.Node.Key, "/0/enrollment/holders/")
	switch removed := e.Node.Value == nil; {
	case e.Node.Key == audit.RepairPath:
		id, detail, _ := strings.Cut(valueOf(&e.Node), " ")
		w.manage(audit.MemberRepair, id, detail)
	case isToken && e.PrevNode == nil:
		w.manage("token-add", token, "")
	case isToken && !removed: // a token is removed some time after its end
		w.manage("token-revoke", token, "")
	case isHolder && e.PrevNode == nil:
		w.manage("cert-add", holder, "")
	case isHolder && removed:
		w.manage("cert-revoke", holder, "")
	case isHolder:
		w.manage("cert-change", holder, "")
	}
}

func valueOf(n *eventhistory.Node) string {
	if n == nil || n.Value == nil {
		return ""
	}
	return *n.Value
}

// describeV2 says what a user or a role of v2 may do now, and whether it has another password.
func describeV2(value, previous string) string {
	var now, before struct {
		Password    string
		Roles       []string
		Permissions struct {
			KV struct{ Read, Write []string }
		}
	}
	_ = json.Unmarshal([]byte(value), &now) // what cannot be read is not described
	var parts []string
	if json.Unmarshal([]byte(previous), &before) == nil && before.Password != now.Password {
		parts = append(parts, "new password")
	}
	for i, list := range [...][]string{now.Roles, now.Permissions.KV.Read, now.Permissions.KV.Write} {
		if len(list) > 0 {
			parts = append(parts, [...]string{"roles ", "read ", "write "}[i]+strings.Join(list, ","))
		}
	}
	return strings.Join(parts, "; ")
}

// recordUsersV3 records the v3 request at hand if it has changed users, roles or passwords.
func (w *witness) recordUsersV3(result any) {
	if done, ok := result.(*apply.Result); !ok || done.Err != nil {
		return
	}
	keys := func(key, end []byte) string {
		if len(end) == 0 {
			return string(key)
		}
		return fmt.Sprintf("[%s, %s)", key, end)
	}
	switch r := w.request; {
	case r.AuthEnable != nil:
		w.manage("auth-enable", "", "")
	case r.AuthDisable != nil:
		w.manage("auth-disable", "", "")
	case r.AuthUserAdd != nil:
		w.manage("user-add", r.AuthUserAdd.Name, "")
	case r.AuthUserDelete != nil:
		w.manage("user-remove", r.AuthUserDelete.Name, "")
	case r.AuthUserChangePassword != nil:
		w.manage("user-change", r.AuthUserChangePassword.Name, "new password")
	case r.AuthUserGrantRole != nil:
		w.manage("user-change", r.AuthUserGrantRole.User, "grant "+r.AuthUserGrantRole.Role)
	case r.AuthUserRevokeRole != nil:
		w.manage("user-change", r.AuthUserRevokeRole.Name, "revoke "+r.AuthUserRevokeRole.Role)
	case r.AuthRoleAdd != nil:
		w.manage("role-add", r.AuthRoleAdd.Name, "")
	case r.AuthRoleDelete != nil:
		w.manage("role-remove", r.AuthRoleDelete.Role, "")
	case r.AuthRoleGrantPermission != nil:
		p := r.AuthRoleGrantPermission.Perm
		what := strings.ToLower(p.GetPermType().String()) + " " + keys(p.GetKey(), p.GetRangeEnd())
		w.manage("role-change", r.AuthRoleGrantPermission.Name, "grant "+what)
	case r.AuthRoleRevokePermission != nil:
		p := r.AuthRoleRevokePermission
		w.manage("role-change", p.Role, "revoke "+keys(p.Key, p.RangeEnd))
	}
}

// recordShare records a command that has begun or ended a share.
func (w *witness) recordShare(c *store.Command, result any) {
	if done, ok := result.(store.Result); !ok || done.Err != nil {
		return
	}
	detail := ""
	if c.PrevValue != "" {
		detail = "keep " + c.PrevValue
	}
	switch {
	case share.BeginsSharing(c):
		w.manage("share", c.Path, detail)
	case share.EndsSharing(c):
		w.manage("unshare", c.Path, detail)
	}
}

// memberChanged notes a valid membership change. Its index comes with membersAre.
func (w *witness) memberChanged(c store.MemberChange) {
	if w == nil {
		return
	}
	var member struct{ PeerURLs []string }
	_ = json.Unmarshal(c.Context, &member) // a removal has none
	w.change = memberChange{audit.MemberAdd, c.ID, strings.Join(member.PeerURLs, ",")}
	switch c.Kind {
	case store.UpdateMember:
		w.change.action = audit.MemberUpdate
	case store.RemoveMember:
		w.change.action = audit.MemberRemove
	}
}

type memberChange struct {
	action string
	id     uint64
	urls   string
}

// membersAre records the change that has led from one membership to the next, except those by which
// a cluster begins.
func (w *witness) membersAre(index, term uint64, before, now *raftpb.ConfState) {
	if w == nil {
		return
	}
	c := w.change
	w.change = memberChange{}
	for _, id := range before.GetLearners() {
		if c.action == "" && slices.Contains(now.GetVoters(), id) {
			c = memberChange{action: audit.MemberPromote, id: id}
		}
	}
	for _, id := range before.GetVoters() {
		if c.action == "" && slices.Contains(now.GetLearners(), id) {
			c = memberChange{action: audit.MemberDemote, id: id}
		}
	}
	if c.action == "" || index <= w.replayTo || term <= 1 || w.installed {
		return
	}
	r := audit.Record{
		Position: audit.Position{Entry: index, Seq: 1}, Time: w.time(), Flags: audit.OfMember,
		Action: c.action, Key: raft.FormatID(c.id), Detail: c.urls,
	}
	if client := w.log.MemberCaller(c.action, c.id); client != nil {
		if r.SetClient(client); client.API == traffic.V3 {
			r.Flags |= audit.ThroughV3
		}
	}
	w.log.Add(&r)
}
