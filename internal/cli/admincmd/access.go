package admincmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strconv"
	"text/tabwriter"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/session"
	"pando/internal/security/policy"
)

// AuthWho prints the clients that can read or write a key.
func AuthWho(ctx context.Context, s *session.Session, words []string) error {
	if len(words) == 0 {
		return exit.Usage("auth who needs a key, as in: pando auth who /app/config")
	}
	c, err := connectForAccess(ctx, s)
	if err != nil {
		return err
	}
	var answer struct{ Rows []policy.Row }
	if err := c.Access(ctx, url.Values{"key": {words[0]}}, &answer); err != nil {
		return err
	}
	return s.Format.Print(s.Out, console.JSONList(answer.Rows), func() error { return printRows(s.Out, answer.Rows) })
}

// connectForAccess ignores a server's lack of /v2/members, so that the next request says what it needs.
// etcd 3.4 and later lack that route by default.
func connectForAccess(ctx context.Context, s *session.Session) (*client.Client, error) {
	c, err := s.Connect(ctx)
	if isNotFound(err) {
		return c, nil
	}
	return c, err
}

func printRows(out io.Writer, rows []policy.Row) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "WHO\tAPI\tMAY\tTHROUGH")
	for _, r := range rows {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", whoOf(r), r.API, mayOf(r), console.Cell(r.Through, "-"))
	}
	return table.Flush()
}

func whoOf(r policy.Row) string {
	const anybody = "anybody"
	switch r.User {
	case "":
		return anybody
	case anybody:
		return strconv.Quote(anybody)
	}
	return policy.Word(r.User)
}

func mayOf(r policy.Row) string {
	switch {
	case !r.Write:
		return "read"
	case !r.Read:
		return "write"
	}
	return "read write"
}

// AuthExport prints the users and roles of both APIs as one file.
func AuthExport(ctx context.Context, s *session.Session, _ []string) error {
	c, err := connectForAccess(ctx, s)
	if err != nil {
		return err
	}
	var file policy.File
	if err := c.Access(ctx, nil, &file); err != nil {
		return err
	}
	return s.Format.Print(s.Out, file, func() error {
		text, err := keyfile.FormatAccess(file)
		if err == nil {
			_, err = s.Out.Write(text)
		}
		return err
	})
}

// AuthImport makes users and roles what a file says, and prints each change.
func AuthImport(f *flags.Set) session.Action {
	options := map[string]*bool{
		"dryRun": f.Bool("dry-run", false, "Print the changes, but make none."),
		"prune":  f.Bool("prune", false, "Remove the users and roles that the file does not name, except those of pando cert."),
		"force":  f.Bool("force", false, "Let --prune remove more than half of the users."),
	}
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) == 0 {
			return exit.Usage("auth import needs a file, or - for standard input")
		}
		c, err := connectForAccess(ctx, s) // first, because a password may precede the file on standard input
		if err != nil {
			return err
		}
		file, err := session.AwaitInput(s, func() (policy.File, error) { return readAccessFile(words[0], s.In) })
		if err != nil {
			return err
		}
		body, err := json.Marshal(file)
		if err != nil {
			return err
		}
		if len(body) > policy.MaxBytes {
			return fmt.Errorf("%w, also in JSON and with its aliases written out", errLargeAccessFile)
		}
		query := url.Values{}
		for name, isSet := range options {
			query.Set(name, strconv.FormatBool(*isSet))
		}
		var result policy.Result
		if err := c.ImportAccess(ctx, query, body, &result); err != nil {
			return err
		}
		for _, note := range result.Notes {
			s.Warn(note)
		}
		return s.Show(console.JSONList(result.Changes), func() {
			for _, change := range result.Changes {
				fmt.Fprintln(s.Out, change)
			}
		})
	}
}

var errLargeAccessFile = errors.New("a file of users and roles may have at most " + strconv.Itoa(policy.MaxBytes>>20) + " MiB")

// readAccessFile reads a file, or standard input if the name is "-".
func readAccessFile(name string, in io.Reader) (policy.File, error) {
	if name == "-" {
		name = "standard input"
	} else {
		file, err := os.Open(name)
		if err != nil {
			return policy.File{}, err
		}
		defer file.Close()
		in = file
	}
	text, err := io.ReadAll(io.LimitReader(in, policy.MaxBytes+1))
	if len(text) > policy.MaxBytes {
		err = errLargeAccessFile
	}
	var parsed policy.File
	if err == nil {
		parsed, err = keyfile.ParseAccess(text)
	}
	if err != nil {
		return parsed, fmt.Errorf("%s: %w", name, err)
	}
	return parsed, nil
}
