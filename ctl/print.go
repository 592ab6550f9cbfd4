package ctl

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
	"pando/internal/cli/v3file"
)

func (s *session) json() bool { return s.output == output.JSON }

// show prints a result: value with -o json, and otherwise what text writes to s.out.
func (s *session) show(value any, text func()) error {
	return s.output.Print(s.out, value, func() error {
		text()
		_, err := s.out.Write(nil) // the writer keeps its first error
		return err
	})
}

// showLine is show for a text of one line.
func (s *session) showLine(value any, line string) error { return s.output.Println(s.out, value, line) }

// withKey adds a key to a result. A key that is not UTF-8 is in base64.
func withKey(key string, result output.Object) output.Object {
	if utf8.ValidString(key) {
		result["key"] = key
	} else {
		result["key64"] = []byte(key)
	}
	return result
}

// print writes an event or a key in the format that --output asks for.
func (s *session) print(r *client.Response) error {
	switch s.output {
	case "simple":
		fmt.Fprintln(s.out, s.inLine(s.simple(r)))
	case "extended":
		s.printExtended(r)
	case "json":
		if s.v3 {
			r = &client.Response{Action: r.Action, Node: v3file.Encodable(r.Node), PrevNode: v3file.Encodable(r.PrevNode)}
		}
		text, err := json.Marshal(r)
		if err != nil {
			return err
		}
		fmt.Fprintf(s.out, "%s\n", text)
	default: // etcd's client finds out when the request has been carried out
		fmt.Fprintln(s.err, "Unsupported output format:", s.output)
	}
	return nil
}

// printListing is print for a directory. Of a v3 directory, whose nodes arrive page by page, it
// prints the given ones.
func (s *session) printListing(l *keyspace.Listing, nodes keyspace.Nodes) error {
	switch {
	case !s.v3 || !l.Node.Dir:
		return s.print(l.Response)
	case s.json():
		return v3file.WriteJSON(s.out, l, nodes)
	}
	for n, err := range nodes {
		if err == nil {
			err = s.print(&client.Response{Action: l.Action, Node: n, Index: l.Index})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) simple(r *client.Response) string {
	if r.Action != "delete" {
		return r.Node.Value
	}
	if r.PrevNode == nil {
		return "PrevNode.Value:"
	}
	return "PrevNode.Value: " + r.PrevNode.Value
}

// printExtended has a head of lines as a letter has one, an empty line, and the value.
func (s *session) printExtended(r *client.Response) {
	fmt.Fprintln(s.out, "Key:", s.shown(r.Node.Key))
	fmt.Fprintln(s.out, "Created-Index:", r.Node.CreatedIndex)
	fmt.Fprintln(s.out, "Modified-Index:", r.Node.ModifiedIndex)
	if r.PrevNode != nil {
		fmt.Fprintln(s.out, "PrevNode.Value:", s.inLine(r.PrevNode.Value))
	}
	fmt.Fprintln(s.out, "TTL:", r.Node.TTL)
	if r.Node.Lease != 0 {
		fmt.Fprintf(s.out, "Lease: %016x\n", r.Node.Lease) // as etcdctl takes it
	}
	fmt.Fprintln(s.out, "Index:", r.Index)
	if r.Action != "delete" {
		fmt.Fprintf(s.out, "\n%s\n", s.inLine(r.Node.Value))
	}
}

// printDir is print for commands about directories, which have nothing to say in the simple format.
func (s *session) printDir(r *client.Response) error {
	if s.output == "simple" {
		return nil
	}
	return s.print(r)
}
