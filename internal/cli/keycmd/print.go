package keycmd

import (
	"encoding/json"
	"fmt"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3file"
)

// printResponse writes an event or a key in the format that --output asks for.
func printResponse(con *console.Console, r *client.Response) error {
	switch con.Format {
	case "simple":
		fmt.Fprintln(con.Out, con.OneLine(simpleText(r)))
	case "extended":
		printExtended(con, r)
	case "json":
		if con.V3 {
			r = &client.Response{Action: r.Action, Node: v3file.Encodable(r.Node), PrevNode: v3file.Encodable(r.PrevNode)}
		}
		return json.NewEncoder(con.Out).Encode(r)
	default: // etcd's client finds out when the request has been carried out
		fmt.Fprintln(con.Err, "Unsupported output format:", con.Format)
	}
	return nil
}

// printListing is printResponse for a directory. Of a v3 directory, whose nodes arrive page by page, it
// prints the given ones.
func printListing(con *console.Console, l *keyspace.Listing, nodes keyspace.Nodes) error {
	switch {
	case !con.V3 || !l.Node.Dir:
		return printResponse(con, l.Response)
	case con.JSON():
		return v3file.WriteJSON(con.Out, l, nodes)
	}
	for n, err := range nodes {
		if err == nil {
			err = printResponse(con, &client.Response{Action: l.Action, Node: n, Index: l.Index})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func simpleText(r *client.Response) string {
	if r.Action != "delete" {
		return r.Node.Value
	}
	if r.PrevNode == nil {
		return "PrevNode.Value:"
	}
	return "PrevNode.Value: " + r.PrevNode.Value
}

// printExtended has a head of lines as a letter has one, an empty line, and the value.
func printExtended(con *console.Console, r *client.Response) {
	fmt.Fprintln(con.Out, "Key:", con.FormatKey(r.Node.Key))
	fmt.Fprintln(con.Out, "Created-Index:", r.Node.CreatedIndex)
	fmt.Fprintln(con.Out, "Modified-Index:", r.Node.ModifiedIndex)
	if r.PrevNode != nil {
		fmt.Fprintln(con.Out, "PrevNode.Value:", con.OneLine(r.PrevNode.Value))
	}
	fmt.Fprintln(con.Out, "TTL:", r.Node.TTL)
	if r.Node.Lease != 0 {
		fmt.Fprintf(con.Out, "Lease: %016x\n", r.Node.Lease) // as etcdctl takes it
	}
	fmt.Fprintln(con.Out, "Index:", r.Index)
	if r.Action != "delete" {
		fmt.Fprintf(con.Out, "\n%s\n", con.OneLine(r.Node.Value))
	}
}

// printDir is printResponse for commands about directories, which have nothing to say in the simple format.
func printDir(con *console.Console, r *client.Response) error {
	if con.Format == "simple" {
		return nil
	}
	return printResponse(con, r)
}
