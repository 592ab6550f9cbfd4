package arch

import (
	"flag"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// releasedNames has a line for each exported name of the last release. The fields and methods of a
// type follow its name.
const releasedNames = "testdata/exported.txt"

var release = flag.Bool("release", false, "add today's exported names to "+releasedNames)

// TestExportedNamesStay holds the promise to Go programs. It asks the compiler, so a name may become
// an alias, and a method may move to an embedded type.
func TestExportedNamesStay(t *testing.T) {
	now := exportedNames(t)
	released, err := os.ReadFile(releasedNames)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		words := strings.Fields(line)
		members, there := now[words[0]]
		gone := slices.DeleteFunc(words[1:], func(name string) bool { return slices.Contains(members, name) })
		if !there {
			t.Errorf("%s is gone", words[0])
		} else if len(gone) > 0 {
			t.Errorf("%s has lost %v", words[0], gone)
		}
	}
	if !*release || t.Failed() {
		return
	}
	var lines []string
	for name, members := range now {
		lines = append(lines, strings.TrimSpace(name+" "+strings.Join(members, " "))+"\n")
	}
	slices.Sort(lines)
	if err := os.WriteFile(releasedNames, []byte(strings.Join(lines, "")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// exportedNames returns the names outside internal/ and test/, each with its fields and methods.
func exportedNames(t *testing.T) map[string][]string {
	var public []string
	for _, s := range sources(t) {
		if top, _, _ := strings.Cut(s.dir, "/"); top != "internal" && top != "test" && s.ast.Name.Name != "main" && !s.test {
			public = append(public, module+"/"+s.dir)
		}
	}
	list, err := exec.Command("go", append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, public...)...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	names := map[string][]string{}
	for line := range strings.Lines(string(list)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		open := func(string) (io.ReadCloser, error) { return os.Open(file) }
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				names[path+"."+name] = membersOf(o)
			}
		}
	}
	return names
}

func membersOf(o types.Object) (names []string) {
	if _, isType := o.(*types.TypeName); !isType {
		return nil
	}
	for _, receiver := range []types.Type{o.Type(), types.NewPointer(o.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			names = append(names, method.Obj().Name())
		}
	}
	if s, ok := o.Type().Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			names = append(names, field.Name())
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !token.IsExported(name) })
}
