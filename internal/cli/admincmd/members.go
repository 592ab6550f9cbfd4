// Package admincmd has the commands for the cluster itself: its members, health, users, history and
// load, and the move from etcd. It takes its connection settings from a session, and writes no keys.
package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/session"
)

// noWords refuses words where none have a meaning.
func noWords(words []string) error {
	if len(words) > 0 {
		return exit.Usage("No arguments accepted")
	}
	return nil
}

// MemberList prints the members. Under the name pando, it does so even without a leader.
func MemberList(ctx context.Context, s *session.Session, words []string) error {
	if err := noWords(words); err != nil {
		return err
	}
	c, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	members, err := c.Members(ctx)
	if err != nil {
		return err
	}
	leader, err := c.Leader(ctx)
	if !s.Etcdctl && session.MayLackQuorum(err) { // a line for each endpoint would bury the explanation that follows
		err = &client.Error{Status: http.StatusServiceUnavailable, Message: "the cluster has no leader"}
	}
	if err != nil {
		if err = fmt.Errorf("Failed to get leader:  %w", err); s.Etcdctl {
			return err
		}
	}
	listed := make([]listedMember, len(members))
	for i, m := range members {
		m.ClientURLs = console.JSONList(m.ClientURLs)
		listed[i] = listedMember{m, m.ID == leader.ID}
	}
	// Without a leader, the list is needed most.
	return cmp.Or(err, s.Show(listed, func() { printMembers(s.Console, listed) }))
}

type listedMember struct {
	client.Member
	IsLeader bool `json:"isLeader"`
}

func printMembers(con *console.Console, members []listedMember) {
	for _, m := range members {
		more := ""                                                 // fields that etcd's client does not print
		if m.Role == "replica" || (m.Role != "" && !con.Etcdctl) { // scripts for etcd's client know a standby without it
			more = " role=" + m.Role
		}
		if m.Site != "" {
			more += " site=" + con.OneLine(m.Site)
		}
		if m.Name == "" {
			fmt.Fprintf(con.Out, "%s[unstarted]: peerURLs=%s%s\n", m.ID, strings.Join(m.PeerURLs, ","), more)
			continue
		}
		fmt.Fprintf(con.Out, "%s: name=%s peerURLs=%s clientURLs=%s isLeader=%t%s\n", m.ID, con.OneLine(m.Name),
			strings.Join(m.PeerURLs, ","), strings.Join(m.ClientURLs, ","), m.IsLeader, more)
	}
}

// MemberAdd adds a member, and prints the variables that the member has to start with.
func MemberAdd(ctx context.Context, s *session.Session, words []string) error {
	if len(words) != 2 {
		return exit.Usage("Provide a name and a single member peerURL")
	}
	name, peer := words[0], words[1]
	if !strings.HasPrefix(peer, "http://") && !strings.HasPrefix(peer, "https://") {
		return exit.Usage("URL scheme must be http or https: " + peer)
	}
	c, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	added, err := c.AddMember(ctx, []string{peer})
	if err != nil {
		return unexpected(s.Console, err)
	}
	report := console.Object{"id": added.ID, "name": name}
	text := fmt.Sprintf("Added member named %s with ID %s to cluster", name, added.ID)
	members, err := c.Members(ctx)
	if err != nil {
		return cmp.Or(err, s.ShowLine(report, text))
	}
	var pairs []string
	for _, m := range members {
		if m.ID == added.ID {
			m.Name = name
		}
		for _, url := range m.PeerURLs {
			pairs = append(pairs, m.Name+"="+url)
		}
	}
	report["initialCluster"] = strings.Join(pairs, ",")
	text += fmt.Sprintf("\n\nETCD_NAME=%q\nETCD_INITIAL_CLUSTER=%q\nETCD_INITIAL_CLUSTER_STATE=\"existing\"",
		name, report["initialCluster"])
	return s.ShowLine(report, text)
}

// unexpected keeps to etcd's client, which does not read what comes with some statuses.
func unexpected(con *console.Console, err error) error {
	var refused *client.Error
	if con.Etcdctl && errors.As(err, &refused) && refused.Status == http.StatusUnauthorized {
		return fmt.Errorf("unexpected status code %d", refused.Status)
	}
	return err
}

// MemberRemove removes the member that has the given ID.
func MemberRemove(ctx context.Context, s *session.Session, words []string) error {
	if len(words) != 1 {
		return exit.Usage("Provide a single member ID")
	}
	id := words[0]
	c, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	members, err := c.Members(ctx)
	if err != nil {
		return fmt.Errorf("Error while verifying ID against known members: %w", err)
	}
	known := false
	for _, m := range members {
		known = known || m.ID == id
		if m.Name == id {
			fmt.Fprintf(s.Err, "Found a member named %s; if this is correct, please use its ID, eg:\n\t%s member remove %s\n", m.Name, s.Program(), m.ID)
			if s.Etcdctl {
				fmt.Fprint(s.Err, "For more details, read the documentation at https://github.com/coreos/etcd/blob/master/Documentation/runtime-configuration.md#remove-a-member\n\n")
			}
		}
	}
	if !known {
		return exit.Usage("Couldn't find a member in the cluster with an ID of " + id + ".")
	}
	if err := c.RemoveMember(ctx, id); err != nil {
		return fmt.Errorf("Received an error trying to remove member %s: %w", id, unexpected(s.Console, err))
	}
	return acknowledge(s.Console, nil, "Removed member "+id+" from cluster")
}

// MemberUpdate replaces a member's peer URLs.
func MemberUpdate(ctx context.Context, s *session.Session, words []string) error {
	if len(words) != 2 {
		return exit.Usage("Provide an ID and a list of comma separated peerURL (0xabcd http://example.com,http://example1.com)")
	}
	c, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	err = c.UpdateMember(ctx, words[0], session.SplitURLs(words[1]))
	return acknowledge(s.Console, unexpected(s.Console, err), "Updated member with ID "+words[0]+" in cluster")
}
