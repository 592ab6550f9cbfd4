package bootstrap

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"pando/internal/cluster/enroll"
	"pando/internal/cluster/peer"
)

func TestDecide(t *testing.T) {
	var (
		initFlag, joinFlag = Flags{SelfManaged: true, Init: true}, Flags{SelfManaged: true, Token: true}
		data               = Directory{Holds: Data, Traces: enroll.Traces{HasCA: true, Begun: true}}
		begun, admitted    = enroll.Traces{Begun: true}, enroll.Traces{Begun: true, Admitted: true}
		self               = peer.Identity{Cluster: 9, Member: 1, Mark: "A", Process: "p", URLs: []string{"url1"}, Index: 5}
		three, lone        = []uint64{1, 2, 3}, []uint64{1}
		twin               = peer.Sighting{At: "there", Identity: peer.Identity{Cluster: 9, Member: 1, Process: "q", Active: true}}
		startingTwin       = peer.Sighting{At: "there", Identity: peer.Identity{Cluster: 9, Member: 1, Process: "q"}}
		ran                = peer.Member{ID: 1, ClientURLs: []string{"c"}}
		repairs            = Flags{Repair: true, HasPeers: true}
		differs            = errors.New("count is unequal")
	)
	from := func(id uint64, mark string, index uint64, found ...peer.Sighting) peer.Reply {
		who := peer.Identity{Cluster: 9, Member: id, Mark: mark, Index: index}
		return peer.Reply{Sighting: peer.Sighting{Identity: who, At: fmt.Sprint("url", id)}, Found: found}
	}
	listing := func(m peer.Member) peer.Reply {
		return peer.Reply{Sighting: peer.Sighting{Identity: peer.Identity{Cluster: 9}}, Members: []peer.Member{m}}
	}
	heard := func(voters []uint64, replies ...peer.Reply) Answers {
		return Answers{Self: self, Voters: voters, Others: len(voters) - 1, Replies: replies}
	}
	none := Answers{}
	blank := func(replies ...peer.Reply) Answers {
		return Answers{Self: self, Blank: true, Others: 2, Replies: replies}
	}
	knows := peer.Reply{Sighting: from(2, "A", 9).Sighting, Members: []peer.Member{ran}}
	for name, c := range map[string]struct {
		directory Directory
		flags     Flags
		answers   Answers
		want      Action
		says      string // in the reason or the warning
	}{
		"empty, with --repair":           {Directory{Holds: NoEntries}, repairs, none, Repair, ""},
		"empty and alone, with --repair": {Directory{Holds: NoEntries}, Flags{Repair: true}, none, Found, ""},
		"only the files of a repair":     {Directory{Holds: NoEntries, SetAside: true}, Flags{}, none, Refuse, "member.damaged"},
		"damaged":                        {Directory{Damage: &Damage{}}, repairs, none, Repair, ""},
		"damaged, with the only copy":    {Directory{Damage: &Damage{OnlyCopy: true}}, repairs, none, Refuse, "only copy"},
		"damaged, without room":          {Directory{Damage: &Damage{NoRoom: errors.New("no room")}}, repairs, none, Refuse, "no room"},
		"data and silent peers":          {data, Flags{}, heard(three), Resume, ""},
		"one voter of another mark":      {data, Flags{}, heard(three, from(2, "B", 0), from(2, "B", 0)), Resume, ""},
		"most voters of another mark":    {data, Flags{}, heard(three, from(2, "B", 0), from(3, "B", 0)), Refuse, "only copy"},
		"learners of another mark":       {data, Flags{}, heard(three, from(4, "B", 0), from(5, "B", 0)), Resume, ""},
		"most voters without a mark":     {data, Flags{}, heard(three, from(2, "", 0), from(3, "", 0)), Resume, ""},
		"forced against another mark":    {data, Flags{Force: true}, heard(three, from(2, "B", 0), from(3, "B", 0)), Resume, ""},
		"blank and late":                 {data, Flags{}, blank(from(2, "A", 9)), Resume, ""},
		"emptied, and one is silent":     {data, Flags{}, blank(knows), Wait, "does not vote"},
		"emptied beside two survivors":   {data, Flags{}, blank(knows, from(3, "A", 8)), Wait, "does not vote"},
		"emptied beside one survivor":    {data, Flags{}, blank(knows, from(3, "", 3)), Resume, ""},
		"--join on plain data":           {Directory{Holds: Data}, joinFlag, none, Refuse, "To join"},
		"--init on plain data":           {Directory{Holds: Data}, initFlag, none, Refuse, "not made with --init"},
		"--init on restored data":        {Directory{Holds: Data, Traces: enroll.Traces{Restored: true}}, initFlag, heard(lone), Resume, ""},
		"nobody could tell of a twin":    {data, joinFlag, heard(three), Wait, ""},
		"a peer is still replaying":      {data, joinFlag, heard(three, peer.Reply{Sighting: listing(ran).Sighting, Starting: true}), Wait, ""},
		"a member has dialled":           {data, joinFlag, Answers{Self: self, Others: 2, Dialled: true}, Resume, ""},
		"a silent replica":               {data, initFlag, Answers{Self: self, Voters: lone, Others: 1}, Wait, ""},
		"a twin answers":                 {data, joinFlag, heard(three, peer.Reply{Sighting: twin}), Refuse, "running at there"},
		"a peer finds a twin":            {data, joinFlag, heard(three, from(2, "A", 0, twin)), Refuse, "running at there"},
		"an older twin is starting":      {data, joinFlag, heard(three, peer.Reply{Sighting: startingTwin}), Wait, "there"},
		"a peer finds this process":      {data, joinFlag, heard(three, from(2, "A", 9, peer.Sighting{Identity: self})), Resume, ""},
		"a replica is ahead":             {data, initFlag, Answers{Self: self, Unreplicated: &Position{Index: 3}, Replies: []peer.Reply{from(2, "A", 4)}}, Refuse, "old copy"},
		"a replica is level":             {data, initFlag, Answers{Self: self, Unreplicated: &Position{Index: 3}, Replies: []peer.Reply{from(2, "A", 3)}}, Resume, ""},
		"another cluster's token":        {data, joinFlag, Answers{TokenAcceptedAt: "there"}, Refuse, "cluster at there"},

		"a backup":              {Directory{Holds: Backup, Traces: begun, OwnBackup: "b.snap"}, initFlag, none, Found, ""},
		"half a restore":        {Directory{HalfRestored: true}, Flags{}, none, Refuse, "has not finished"},
		"a backup and a token":  {Directory{Holds: Backup}, joinFlag, none, Refuse, "--init"},
		"a backup and existing": {Directory{Holds: Backup}, Flags{Existing: true}, none, Refuse, "restore.snap"},

		"--init":                         {Directory{}, initFlag, none, Found, ""},
		"--init after the data is gone":  {Directory{Traces: begun}, initFlag, none, Refuse, "--join"},
		"--init after an admission":      {Directory{Traces: enroll.Traces{Admitted: true}}, initFlag, none, Refuse, "begun to join"},
		"--init next to a member":        {Directory{SelfManagedNeighbours: []string{"a.etcd"}}, initFlag, none, Refuse, "a.etcd"},
		"--init next to its own backups": {Directory{OwnBackup: "b.snap"}, initFlag, none, Refuse, "b.snap"},
		"--join after the data is gone":  {Directory{Traces: begun, OwnBackup: "b.snap"}, joinFlag, none, Join, ""},

		"a joiner without a log":                    {Directory{Holds: NoEntries, Traces: admitted}, joinFlag, none, Refuse, "log is missing"},
		"a joiner with an empty log":                {Directory{Holds: NoEntries, Traces: admitted, LogFiles: true}, joinFlag, none, Join, ""},
		"a joiner that was receiving a snapshot":    {Directory{Holds: NoEntries, Traces: admitted, LogFiles: true, SnapFiles: true}, joinFlag, none, Join, ""},
		"a first member without a log":              {Directory{Holds: NoEntries, Traces: begun}, initFlag, none, Refuse, "log is missing"},
		"a first member with an empty log":          {Directory{Holds: NoEntries, Traces: begun, LogFiles: true}, initFlag, none, Found, ""},
		"a first member whose log has been emptied": {Directory{Holds: NoEntries, Traces: begun, LogFiles: true, SnapFiles: true}, initFlag, none, Refuse, "log is missing"},

		"new among silent peers":     {Directory{}, Flags{}, heard(nil), Found, ""},
		"new, and expected":          {Directory{}, Flags{}, heard(nil, listing(peer.Member{ID: 1, PeerURLs: self.URLs})), Found, ""},
		"new, but it has run":        {Directory{}, Flags{}, heard(nil, listing(ran)), Refuse, "already been bootstrapped"},
		"new, but it ran as another": {Directory{}, Flags{}, heard(nil, listing(peer.Member{ID: 7, PeerURLs: self.URLs, ClientURLs: ran.ClientURLs})), Refuse, "member 7"},
		"new, but added again":       {Directory{}, Flags{}, heard(nil, listing(ran), listing(peer.Member{ID: 7, PeerURLs: self.URLs})), Join, ""},
		"new next to a member":       {Directory{Neighbours: []string{"a.etcd"}}, Flags{Alone: true}, none, Found, "a.etcd"},
		"new next to backups":        {Directory{OtherBackup: "b.snap"}, Flags{Alone: true}, none, Found, "b.snap"},

		"existing":              {Directory{}, Flags{Existing: true}, Answers{Listing: &Listing{}}, Join, ""},
		"existing, unanswered":  {Directory{}, Flags{Existing: true}, Answers{Listing: &Listing{Unanswered: io.EOF}}, Refuse, "cannot fetch"},
		"existing, not added":   {Directory{}, Flags{Existing: true}, Answers{Listing: &Listing{Differs: differs}}, Refuse, "Add this member"},
		"existing, has run":     {Directory{}, Flags{Existing: true}, Answers{Listing: &Listing{Differs: differs, Member: ran}}, Refuse, "has run"},
		"existing, an old list": {Directory{}, Flags{Existing: true}, Answers{Listing: &Listing{Differs: differs, Member: peer.Member{ID: 1}}}, Join, "out of date"},
	} {
		if d := Decide(Facts{c.directory, c.flags, c.answers}); d.Action != c.want || !strings.Contains(d.Reason+d.Warning, c.says) {
			t.Errorf("%s: %+v, want %s and %q", name, d, c.want, c.says)
		}
	}
}

func TestExactlyOneTwinYields(t *testing.T) {
	twin := func(process string, bits uint64) peer.Sighting {
		return peer.Sighting{At: process, Identity: peer.Identity{
			Process: process, URLs: []string{process}, Active: bits&1 != 0, Listed: bits&2 != 0, Index: bits & 4, Applied: bits & 8,
		}}
	}
	for bits := range uint64(256) {
		a, b := twin("a", bits), twin("b", bits>>4)
		if (Answers{Self: a.Identity}).yieldsTo(b) == (Answers{Self: b.Identity}).yieldsTo(a) {
			t.Errorf("both or neither yield: %+v and %+v", a, b)
		}
	}
}
