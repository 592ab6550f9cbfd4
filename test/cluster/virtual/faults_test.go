package virtual

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"pando/internal/host/datadir"
	"pando/internal/member/verdict"
	"pando/test/harness/inprocess"
)

func (c *cluster) cut(from, to *member) {
	c.note("cut", from, to)
	c.network.Cut(from.ip, to.ip)
}

func (c *cluster) isolate(m *member) {
	for _, other := range c.without(m) {
		c.cut(m, other)
		c.cut(other, m)
	}
}

// idOf returns the ID under which m lists another member, or "".
func (m *member) idOf(other *member) string {
	var list struct {
		Members []struct {
			ID       string
			PeerURLs []string
		}
	}
	inprocess.Must(m.c.t, json.Unmarshal(m.insist("GET", "/v2/members", "", "peerURLs"), &list))
	for _, listed := range list.Members {
		if listed.PeerURLs[0] == other.peerURL() {
			return listed.ID
		}
	}
	return ""
}

// record is the body of a request that adds the member.
func (m *member) record() string { return fmt.Sprintf(`{"peerURLs":[%q]}`, m.peerURL()) }

// enlist prepares the first start of a member that was added.
func (c *cluster) enlist(added *member) {
	c.members = append(c.members, added)
	added.bootstrap = c.bootstrap("existing")
}

// add makes a new voter, of which one member hears nothing.
func (c *cluster) add(away *member) *member {
	c.isolate(away)
	c.recover(c.without(away)...)
	through, added := sound(c.without(away))[0], c.newMember()
	through.insist("POST", "/v2/members", added.record(), "peerURL")
	c.recover(c.without(away)...) // it may ask any of them for the members
	c.enlist(added)
	c.isolate(away)
	c.recover(c.without(away)...)
	added.insist("GET", "/metrics", "", "etcd_server_is_learner 0")
	return added
}

// replace is add, and then removes an old member.
func (c *cluster) replace(old, away *member) *member {
	c.note("replace", old, "without", away)
	added := c.add(away)
	defer old.retire()
	c.remove(old, added)
	c.recover(c.without(away)...)
	return added
}

// remove asks one member to remove another.
func (c *cluster) remove(old, through *member) {
	c.members = c.without(old)
	c.await("the removal of "+old.name, func() error {
		id := through.idOf(old)
		if id == "" {
			return nil
		}
		text, err := through.ask("DELETE", "/v2/members/"+id, "", "")
		return fmt.Errorf("%s, %v", text, err)
	})
}

// retire ends a member that was removed.
func (m *member) retire() {
	_ = m.kill() // it may have ended by itself
	if m.observed != nil {
		m.observed.Leave()
	}
}

// outrun makes a member need a snapshot. After a start the others have only the entries since theirs.
func (c *cluster) outrun(away *member) {
	c.note("outrun", away)
	c.isolate(away)
	others := c.without(away)
	c.recover(others...)
	for range 25 {
		c.await("a write", sound(others)[0].write)
	}
	for _, m := range others {
		inprocess.Must(c.t, m.kill())
	}
	away.host.Reset() // or the appends that the cut has held back would still arrive
	c.recover(others...)
}

// hideLogs makes every leader one that cannot compare logs, as etcd and releases before 1.2 are.
func (c *cluster) hideLogs() { c.network.Refuse("POST /pando/fork ") }

// quarantine changes a value in a member's database, and waits until a comparison has found that.
func (c *cluster) quarantine(m *member) {
	c.note("quarantine", m)
	c.recover(c.members...)
	for _, witness := range c.without(m) {
		c.await("a comparison at "+witness.name, witness.isWitness)
	}
	value := fmt.Sprint("precious", len(c.written))
	padded := base64.StdEncoding.EncodeToString([]byte(value + strings.Repeat(".", 5000)))
	m.insist("POST", "/v3/kv/put", fmt.Sprintf(`{"key":"aw==","value":%q}`, padded), "revision")
	c.await("the value in the database", func() error {
		return spoil(datadir.InMember(m.dir, datadir.Snap, datadir.Database), value)
	})
	c.without(m)[0].insist("POST", "/v3/kv/put", `{"key":"bA=="}`, "revision") // an idle one is not read
	m.insist("POST", "/v3/kv/range", `{"key":"aw==","serializable":true}`, "corrupt cluster")
	m.quarantined = true
}

// isWitness returns an error if the member has received a snapshot and has not been compared since.
// Its data is then only a copy, and does not count towards a majority.
func (m *member) isWitness() error {
	v, err := verdict.Load(m.dir)
	if err == nil && v.CopiedAt > 0 {
		return fmt.Errorf("its data is a copy from index %d", v.CopiedAt)
	}
	return err
}

// spoil changes a text wherever a file has it, in place.
func spoil(name, text string) error {
	data, _ := os.ReadFile(name)
	if !bytes.Contains(data, []byte(text)) {
		return errors.New("it is not there")
	}
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	for _, at := range regexp.MustCompile(text).FindAllIndex(data, -1) {
		if _, err := file.WriteAt([]byte("?"), int64(at[0])); err != nil {
			return err
		}
	}
	return nil
}
