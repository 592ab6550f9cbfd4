package keycmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strings"
	"time"

	"github.com/BurntSushi/toml"
	"go.yaml.in/yaml/v3"

	"pando/client"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// Edit opens a value in the user's editor, and saves it unless the key has changed meanwhile.
func Edit(f *flags.Set) session.Action {
	format := f.String("format", "", "`Format` that the text must have: json, yaml or toml.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		key, err := s.KeyArg(words)
		if err != nil {
			return err
		}
		if formats[*format] == nil {
			return exit.Usage("Error:  --format is json, yaml or toml")
		}
		return s.WithSpace(ctx, session.Target{Key: key, First: true}, func(space keyspace.Space) error {
			e := editing{key: key, format: *format}
			before, err := space.Get(ctx, key, client.GetOptions{Quorum: true})
			switch {
			case client.IsCode(err, client.CodeKeyNotFound):
			case err != nil:
				return err
			case !before.Node.Dir:
				e.before, e.read = before, time.Now()
				if err := space.AskOtherAPI(ctx, before.Node, keyspace.RefuseSharedExpiry); err != nil {
					return err
				}
			case !space.Flat():
				return exit.Usage(key + ": is a directory")
			}
			return e.run(ctx, s, space)
		})
	}
}

// formats are the values of --format, each with what finds mistakes.
var formats = map[string]func([]byte) error{
	"":     func([]byte) error { return nil },
	"json": func(text []byte) error { return json.Unmarshal(text, new(any)) },
	"yaml": func(text []byte) error { return yaml.Unmarshal(text, new(any)) },
	"toml": func(text []byte) error { return toml.Unmarshal(text, new(map[string]any)) },
}

// editing is a value that somebody changes in an editor.
type editing struct {
	key    string
	before *client.Response // nil: there is no such key yet
	read   time.Time        // when before came
	format string
}

func (e *editing) old() string {
	if e.before == nil {
		return ""
	}
	return e.before.Node.Value
}

// run lets the user edit, and writes what has changed. Whatever fails then, the text stays in a file that is named.
func (e *editing) run(ctx context.Context, s *session.Session, space keyspace.Space) error {
	file, err := os.CreateTemp("", "pando-*-"+fileName(e.key)+strings.TrimSuffix("."+e.format, ".")) // mode 0600
	if err != nil {
		return err
	}
	_, err = file.WriteString(e.old())
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	text, err := e.ask(ctx, s, file.Name())
	if err == nil && text != e.old() {
		err = e.write(ctx, space, text)
	}
	if err != nil {
		fmt.Fprintf(s.Err, "your text is in %s\n", file.Name())
		return err
	}
	return os.Remove(file.Name())
}

// fileName is the end of a key, by which an editor knows the language, as far as a file may be called so.
func fileName(key string) string {
	const longest = 100
	name := strings.NewReplacer("/", "", "*", "", `\`, "").Replace(keyspace.Printable(path.Base(key)))
	return strings.ToValidUTF8(name[max(0, len(name)-longest):], "")
}

// ask starts the editor and returns the new text. A line break that the editor put at the end is left out.
func (e *editing) ask(ctx context.Context, s *session.Session, name string) (string, error) {
	editor := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi")
	// It may have arguments of its own, as in EDITOR="code --wait".
	cmd := exec.CommandContext(ctx, "sh", "-c", editor+` "$1"`, "sh", name)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.In, os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w", editor, err)
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	if !strings.HasSuffix(e.old(), "\n") {
		text = bytes.TrimSuffix(text, []byte("\n"))
	}
	return string(text), formats[e.format](text)
}

// write replaces the value that was read, and no other. The TTL or lease goes on.
func (e *editing) write(ctx context.Context, space keyspace.Space, text string) error {
	w := keyspace.Write{Node: &client.Node{Key: e.key, Value: text}, Exist: client.Absent}
	if e.before != nil {
		w.Exist, w.PrevIndex = client.Whatever, e.before.Node.ModifiedIndex
		if n := e.before.Node; n.Expiration != nil { // this machine's clock may differ from the cluster's
			w.TTL = max(n.TTL-int64(time.Since(e.read).Seconds()), 1)
		}
	}
	return space.Write(ctx, keyspace.Each([]keyspace.Write{w}), keyspace.WriteOptions{})
}
