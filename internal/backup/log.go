package backup

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/host/fsys"
	"pando/internal/member/machine"
	"pando/internal/v3db"
	"pando/raft/recovery"
	"pando/raft/wal"
	"pando/store"
	"pando/store/txn"
)

// Dump says which entries of a log are shown.
type Dump struct {
	Start uint64 // from this log index on
	Key   string // only writes of this key and what is below it; "": all
	JSON  bool   // a line of JSON for each
}

// line is an entry as it is shown.
type line struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	Type  string `json:"type"` // as etcd's tool has them: norm, conf
	Data  string `json:"data"`
}

// Dump prints the log as etcd-dump-logs does. Passwords, their hashes and tokens are left out.
func (d Directory) Dump(w io.Writer, o Dump) error {
	log, err := recovery.ReadLog(recovery.Config{FS: fsys.OS, DataDir: d.DataDir, WALDir: d.WALDir})
	if err != nil {
		return err
	}
	if !o.JSON {
		md, s := log.Metadata, log.State
		fmt.Fprintf(w, "WAL metadata:\nnodeID=%x clusterID=%x term=%d commitIndex=%d vote=%x\n", md.NodeID, md.ClusterID, s.Term, s.Commit, s.Vote)
		fmt.Fprintf(w, "WAL entries: %d\n%4s\t%10s\ttype\tdata\n", len(log.Entries), "term", "index")
	}
	to := json.NewEncoder(w)
	to.SetEscapeHTML(false)
	filter := &keyFilter{key: o.Key, leases: map[int64]bool{}}
	for _, e := range log.Entries {
		l, matches := describe(e, filter)
		if e.Index < o.Start || o.Key != "" && !matches {
			continue
		}
		if o.JSON {
			err = to.Encode(l)
		} else {
			_, err = fmt.Fprintf(w, "%4d\t%10d\t%s\t%s\n", l.Term, l.Index, l.Type, l.Data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// describe returns an entry as text, and whether the filter finds it.
func describe(e wal.Entry, filter *keyFilter) (l line, matches bool) {
	l = line{Term: e.Term, Index: e.Index, Type: "norm"}
	if raftpb.EntryType(e.Type) != raftpb.EntryNormal {
		l.Type = "conf"
		var cc raftpb.ConfChange
		if raftpb.EntryType(e.Type) == raftpb.EntryConfChange && proto.Unmarshal(e.Data, &cc) == nil {
			l.Data = strings.TrimSpace(fmt.Sprintf("method=%s id=%x %s", cc.GetType(), cc.GetNodeId(), cc.GetContext()))
		}
		return l, false
	}
	if len(e.Data) == 0 {
		return l, false
	}
	entry, err := machine.Decode(e.Data)
	var request *pb.InternalRaftRequest
	if entry.Kind == machine.V3 {
		request, err = v3db.Decode(e.Data)
	}
	switch {
	case err != nil:
		l.Data = fmt.Sprintf("%d bytes that cannot be read: %v", len(e.Data), err)
	case request != nil:
		l.Data, matches = describeV3(entry.Name, request), filter.matchesV3(request)
	case entry.Kind == machine.Txn:
		l.Data, matches = describeTxn(entry.Ops), entry.Ops.AnyWrite(filter.matchesV2)
	default:
		l.Data, matches = describeV2(&entry.Command), filter.matchesV2(&entry.Command)
	}
	return l, matches
}

func describeTxn(ops txn.Ops) string {
	each := make([]string, len(ops))
	for i := range ops {
		each[i] = describeV2(&ops[i].Command)
	}
	return "method=TXN ops=[" + strings.Join(each, "; ") + "]"
}

func describeV2(c *store.Command) string {
	text := "method=" + c.Method
	if c.Method == store.MethodSync {
		return text
	}
	text += fmt.Sprintf(" path=%q", c.Path)
	if strings.HasPrefix(c.Path, "/2/users/") {
		text += " val=(not shown: it has the hash of a password)"
	} else if c.Val != "" {
		text += fmt.Sprintf(" val=%q", c.Val)
	}
	return text
}
