package treecmd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"regexp"
	"unicode/utf8"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/spill"
	"pando/internal/cli/v3file"
	"pando/internal/network/endpoint"
)

// withKeyFile calls do with the keys of a file, or of standard input if its name is "-". The file
// has been read to its end by then, and its keys fit the API.
func withKeyFile(s *session.Session, name string, do func(*v3file.File) error) error {
	content, release, err := openFile(s, name)
	if err != nil {
		return err
	}
	defer release()
	if err := checkExport(s.Console, name, content); err != nil {
		return err
	}
	file, err := readKeys(s.Console, name, content)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	file.Export = file.Export || file.Whole
	if s.V3 {
		file.Nodes = keyspace.Flatten(file.Nodes)
	}
	return do(file)
}

// checkExport looks for damage that leaves an export valid YAML. Up to 1.4.0, the password prompt
// went to standard output, where it hid the line that names the exported directory.
func checkExport(con *console.Console, name string, content *io.SectionReader) error {
	var head [64]byte
	var last [1]byte
	_, _ = content.ReadAt(head[:], 0) // the reader of the keys reports a failure
	_, _ = content.ReadAt(last[:], content.Size()-1)
	if regexp.MustCompile(`^Password: \r?\n(# pando export |\{|\[)`).Match(head[:]) {
		return fmt.Errorf("%s: line 1 is a password prompt, and no part of the export; remove that line", name)
	}
	if bytes.HasPrefix(head[:], []byte("# pando export ")) && last[0] != '\n' && last[0] != '\r' {
		con.Warn(name + " ends in the middle of a line, so it may have been cut short")
	}
	return nil
}

func warnOfMissingKeys(con *console.Console, name string, file *v3file.File) {
	if file.Partial != "" {
		con.Warn(name + " " + file.Partial)
	} else if len(file.Unopened) > 0 {
		con.Warn(name + " has nothing in any subdirectory: it may have been saved without recursive=true")
	}
}

// maxEdited is the size up to which a faulty file of the v3 API is read again, as one that was edited.
const maxEdited = 64 << 20

// readKeys chooses between the readers. Those of exports need little memory, and keyfile.Parse
// understands what people write by hand.
func readKeys(con *console.Console, name string, content *io.SectionReader) (*v3file.File, error) {
	if !con.V3 {
		if l := keyfile.ParseLarge(io.NewSectionReader(content, 0, content.Size())); l != nil {
			file := describe(&l.File)
			file.Whole, file.Count, file.Nodes = l.Whole, l.Count, keyspace.NodesOf(l.Nodes)
			return file, nil
		}
	}
	file, kind, strict := readV3File(content, con.V3)
	if file == nil && (!isV3File(kind, con.V3) || content.Size() <= maxEdited) {
		text, err := io.ReadAll(content)
		if err == nil {
			text, err = keyfile.PlainText(text)
		}
		if err != nil {
			return nil, err
		}
		if content = inMemory(text); v3file.KindOf(content) != v3file.YAML {
			content = inMemory(keyfile.StrictJSON(text))
		}
		if file, kind, strict = readV3File(content, con.V3); file == nil && !isV3File(kind, con.V3) {
			if file, err = parseFile(con, text); err != nil {
				return nil, cmp.Or(strict, err)
			}
			return file, nil
		}
	}
	if strict != nil || con.V3 {
		return file, strict
	}
	con.Warn(name + " was exported with --v3, and is now taken for keys of the v2 API")
	return file, fitForV2(file)
}

// readV3File returns neither a file nor an error if the content is not for package v3file.
func readV3File(content *io.SectionReader, v3 bool) (*v3file.File, v3file.Kind, error) {
	kind := v3file.KindOf(content)
	if !isV3File(kind, v3) && !(kind == v3file.List && v3) {
		return nil, kind, nil
	}
	file, err := v3file.Read(content)
	if err != nil {
		return nil, kind, err
	}
	return file, kind, nil
}

func isV3File(kind v3file.Kind, v3 bool) bool {
	return kind == v3file.Export || kind == v3file.YAML || (kind == v3file.Etcdctl && v3)
}

func inMemory(text []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(text), 0, int64(len(text)))
}

func parseFile(con *console.Console, text []byte) (*v3file.File, error) {
	parse := keyfile.Parse
	if con.V3 {
		parse = keyfile.ParseFlat
	}
	read, err := parse(text)
	if err != nil {
		return nil, err
	}
	if read.Consul {
		fmt.Fprintln(con.Err, "note: the file comes from Consul, so its values are decoded from base64")
	}
	for _, name := range read.Ignored {
		con.Warn(fmt.Sprintf("the field %q is ignored", name))
	}
	file := describe(read)
	nodes := make([]*client.Node, len(read.Keys))
	for i, k := range read.Keys {
		nodes[i] = &client.Node{Key: k.Name, Value: k.Value, Dir: k.Dir, TTL: k.TTL}
		file.Whole = file.Whole || k.Name == read.Dir && k.Modified > 0 // an answer of the API
	}
	if file.Dir == "" {
		file.Dir = v3file.CommonDir(nodes[0].Key, nodes[len(nodes)-1].Key)
	}
	file.Nodes = keyspace.Each(nodes)
	return file, nil
}

// describe returns a file without its nodes.
func describe(read *keyfile.File) *v3file.File {
	return &v3file.File{
		Dir: read.Dir, Count: len(read.Keys), Partial: read.Partial, Unopened: read.Unopened,
		Export: read.Tree || read.Origin, WithoutTTLs: read.Origin,
	}
}

// fitForV2 gives v3 keys their leading slash, and refuses those that the v2 API cannot hold.
func fitForV2(file *v3file.File) error {
	nodes, err := keyspace.Collect(file.Nodes)
	taken, dirs := map[string]bool{}, map[string]bool{}
	for _, n := range nodes {
		key := endpoint.KeyName(n.Key)
		if key != n.Key && key != "/"+n.Key || key == keyspace.Root || taken[key] || !utf8.ValidString(key) {
			return fmt.Errorf("the v2 API cannot hold the key %s; use --v3", keyspace.Printable(n.Key))
		}
		if err := keyfile.CheckDepth(key); err != nil {
			return err
		}
		n.Key, taken[key] = key, true
		keyspace.MarkAbove(dirs, key)
	}
	for _, n := range nodes {
		if dirs[n.Key] {
			return fmt.Errorf("the v2 API cannot hold %s both as a key and as a directory; use --v3", n.Key)
		}
	}
	file.Dir, file.Nodes = endpoint.KeyName(file.Dir), keyspace.Each(keyspace.Sort(nodes))
	return err
}

// openFile makes a file or standard input readable more than once.
func openFile(s *session.Session, name string) (content *io.SectionReader, release func(), err error) {
	in := s.In
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, nil, err
		}
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			return io.NewSectionReader(file, 0, info.Size()), func() { _ = file.Close() }, nil
		}
		defer file.Close()
		in = file
	}
	var piped spill.Buffer
	_, err = session.AwaitInput(s, func() (int64, error) { return io.Copy(&piped, in) })
	if err != nil {
		return nil, nil, err
	}
	return piped.From(0), func() {}, nil
}
