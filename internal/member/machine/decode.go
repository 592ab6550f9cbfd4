package machine

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"pando/store"
	"pando/store/share"
	"pando/store/txn"
)

// Kind says what an entry of the log is about.
type Kind int

const (
	// V2 is a request of the v2 API, or a write of the server to the tree.
	V2 Kind = iota + 1
	// Attributes publishes a member's name, client URLs and level.
	Attributes
	// OpenV3 creates the database. etcd's logs do without it.
	OpenV3
	// Sharing begins or ends the sharing of a directory.
	Sharing
	// V3 is a request of the v3 API, which v3db.Decode reads.
	V3
	// Txn is a transaction of the v2 API.
	Txn
)

// Entry is the decoded data of a normal log entry.
type Entry struct {
	Kind    Kind
	Command store.Command // of every kind except V3; of a Txn only the ID
	Ops     txn.Ops       // of a Txn
	Name    string        // of a V3 request, such as "put"
}

// memberRecords is where members say who they are.
const memberRecords = "/0/members/"

// Decode tells what an entry is. The strings of its command are parts of data. After an error the
// entry must not be skipped: other members may have applied it.
func Decode(data []byte) (e Entry, err error) {
	if txn.Is(data) {
		return decodeTxn(data)
	}
	e.Command, err = store.UnmarshalShared(data)
	switch c := &e.Command; {
	case errors.Is(err, store.ErrNotCommand):
		name, ok := v3Kind(data)
		if !ok {
			return Entry{}, fmt.Errorf("it is neither a v2 request nor one of etcd 3: %w", err)
		}
		e.Kind, e.Name = V3, name
	case err != nil:
		return Entry{}, fmt.Errorf("%w: %w", errLaterVersion, err)
	case c.OpensV3:
		e.Kind = OpenV3
	case c.Method == store.MethodPando, c.Method == store.MethodShareStep:
		if !share.Known(c) {
			return Entry{}, fmt.Errorf("%w: unknown command %.40q", errLaterVersion, c.Val)
		}
		e.Kind = Sharing
	case strings.HasPrefix(c.Path, memberRecords):
		e.Kind = Attributes
	default:
		e.Kind = V2
	}
	return e, nil
}

func decodeTxn(data []byte) (Entry, error) {
	id, ops, err := txn.Unmarshal(data)
	if err != nil {
		return Entry{}, fmt.Errorf("%w: %w", errLaterVersion, err)
	}
	return Entry{Kind: Txn, Command: store.Command{ID: id}, Ops: ops}, nil
}

var errLaterVersion = errors.New("it was written by a later version, which this one must not guess at")

// detach gives the command strings of its own, so that keeping one does not keep the entry.
// A key's value needs no copy: the tree makes its own, which events, shares and audit records use.
func (e *Entry) detach() {
	c := &e.Command
	c.Path, c.PrevValue = strings.Clone(c.Path), strings.Clone(c.PrevValue)
	writesKey := c.Method == store.MethodPut || c.Method == store.MethodPost
	if e.Kind != V2 || !writesKey {
		c.Val = strings.Clone(c.Val)
	}
}

// v3Fields names the requests of etcd 3's own API by their field in the log's
// InternalRaftRequest record (docs/dev/spec/data-directory.md, section 3). Field 100 is their header.
var v3Fields = map[protowire.Number]string{
	3: "range", 4: "put", 5: "delete_range", 6: "txn", 7: "compaction",
	8: "lease_grant", 9: "lease_revoke", 10: "alarm", 11: "lease_checkpoint",
	1000: "auth_enable", 1011: "auth_disable", 1012: "authenticate", 1013: "auth_status",
	1100: "auth_user_add", 1101: "auth_user_delete", 1102: "auth_user_get",
	1103: "auth_user_change_password", 1104: "auth_user_grant_role", 1105: "auth_user_revoke_role",
	1106: "auth_user_list", 1107: "auth_role_list",
	1200: "auth_role_add", 1201: "auth_role_delete", 1202: "auth_role_get",
	1203: "auth_role_grant_permission", 1204: "auth_role_revoke_permission",
	1300: "cluster_version_set", 1301: "cluster_member_attr_set", 1302: "downgrade_info_set",
	9900: "downgrade_version_test",
}

const (
	v3HeaderField = 100
	v3IDField     = 1
)

// v3Kind tells which request of etcd 3's API an entry holds; false if it is none.
func v3Kind(data []byte) (kind string, ok bool) {
	for len(data) > 0 {
		num, typ, n := protowire.ConsumeTag(data)
		if n < 0 {
			return "", false
		}
		data = data[n:]
		if n = protowire.ConsumeFieldValue(num, typ, data); n < 0 {
			return "", false
		}
		data = data[n:]
		name, known := v3Fields[num]
		switch {
		case known && kind == "" && typ == protowire.BytesType:
			kind = name
		case num == v3HeaderField && typ == protowire.BytesType:
		case num == v3IDField && typ == protowire.VarintType:
		default:
			return "", false
		}
	}
	return kind, kind != ""
}
