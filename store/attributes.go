package store

import "encoding/json"

// Attributes are what a member publishes about itself at each start. They are stored as JSON, in
// which etcd and older releases ignore the fields that they do not know.
type Attributes struct {
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
	Pando      int      `json:"pando,omitempty"`      // the level
	AlignIndex bool     `json:"alignIndex,omitempty"` // see Store.AlignIndex
	Role       Role     `json:"role,omitempty"`       // Pando 1.0 keeps the role, but not a learner's mark

	Site             string `json:"site,omitempty"`
	AvoidsLeadership bool   `json:"avoidsLeadership,omitempty"`
}

// Publish returns the command that makes a the attributes of a member.
func (a Attributes) Publish(member uint64) Command {
	value, _ := json.Marshal(a) // none of the fields can fail
	return Command{Method: MethodPut, Path: MemberPath(member) + "/" + attributes, Val: string(value)}
}

// MemberPath is the directory that holds the record of a member.
func MemberPath(member uint64) string { return membersPath + "/" + formatID(member) }

// parseAttributes returns empty attributes and false if value is not understood.
func parseAttributes(value string) (Attributes, bool) {
	var a Attributes
	if err := json.Unmarshal([]byte(value), &a); err != nil {
		return Attributes{}, false
	}
	return a, true
}
