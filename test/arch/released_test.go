package arch

import (
	"flag"
	"fmt"
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/generated"
	"pando/test/harness/server"
)

var release = flag.Bool("release", false, "record today's names in testdata")

// TestReleasedNamesStay holds the promises to programs, scripts and dashboards. Each file in testdata
// has a line for each name of the last release, and today's list has to have that line too.
func TestReleasedNamesStay(t *testing.T) {
	for kind, list := range map[string]func(*testing.T) []string{
		"go": goNames, "flags": commandsAndFlags, "routes": routes, "metrics": metricNames,
	} {
		t.Run(kind, func(t *testing.T) {
			file := "testdata/released-" + kind + ".txt"
			now := slices.Compact(slices.Sorted(slices.Values(list(t))))
			for line := range strings.Lines(contentOf(t, file)) {
				if _, found := slices.BinarySearch(now, strings.TrimSpace(line)); !found {
					t.Errorf("gone or changed: %s", line)
				}
			}
			if !*release || t.Failed() {
				return
			}
			if err := os.WriteFile(file, []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func contentOf(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// promised matches the Go names that the manual shows. The fields of config.Config follow the flags,
// and Options.Network has an internal type, so the promise leaves those out.
var promised = regexp.MustCompile(
	`^pando/(client\.|config\.(Parse|Config) |server\.(Start|Process|Options)[ .])`)

// goNames lists the promised names. It asks the compiler, so a method may move to an embedded type.
func goNames(t *testing.T) (lines []string) {
	args := []string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}",
		module + "/client", module + "/config", module + "/server"}
	list, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(list)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		open := func(string) (io.ReadCloser, error) { return os.Open(file) }
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range slices.DeleteFunc(pkg.Scope().Names(), func(n string) bool { return !token.IsExported(n) }) {
			lines = append(lines, declarations(path+"."+name, pkg.Scope().Lookup(name))...)
		}
	}
	return slices.DeleteFunc(lines, func(line string) bool {
		return !promised.MatchString(line) || strings.HasPrefix(line, "pando/server.Options.Network ")
	})
}

// declarations describes a name, with the fields and methods of a type.
func declarations(name string, o types.Object) (lines []string) {
	if _, isType := o.(*types.TypeName); !isType {
		return []string{name + " " + signature(o.Type())}
	}
	var members []types.Object
	switch u := o.Type().Underlying().(type) {
	case *types.Struct:
		lines = []string{name + " struct"}
		for field := range u.Fields() {
			members = append(members, field)
		}
	case *types.Interface: // one more method would break its implementations
		lines = []string{fmt.Sprintf("%s interface of %d", name, u.NumMethods())}
	default:
		lines = []string{name + " " + signature(u)}
	}
	for _, receiver := range []types.Type{o.Type(), types.NewPointer(o.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			members = append(members, method.Obj())
		}
	}
	for _, m := range members {
		if m.Exported() {
			lines = append(lines, name+"."+m.Name()+" "+signature(m.Type()))
		}
	}
	return lines
}

var parameterName = regexp.MustCompile(`(\(|, )\w+ `)

// signature writes a type without what may change: the names of parameters, and the packages in
// which our own types are declared.
func signature(t types.Type) string {
	text := types.TypeString(t, func(p *types.Package) string {
		if strings.HasPrefix(p.Path(), module+"/") {
			return ""
		}
		return p.Name()
	})
	return parameterName.ReplaceAllString(text, "$1")
}

// flagInHelp skips the explanations, which are indented further and may begin with a flag's name.
var flagInHelp = regexp.MustCompile(`(?m)^  (--?[a-z][\w-]*,? ?)+`)

// commandInHelp matches a line of `pando help commands`, and anyFlag also a flag within an explanation.
var (
	commandInHelp = regexp.MustCompile(`(?m)^  (\S+(?: \S+)?)  `)
	anyFlag       = regexp.MustCompile(`--[a-z][\w-]*`)
)

// commandsAndFlags asks the program's help and completion.
func commandsAndFlags(t *testing.T) (lines []string) {
	run := func(args string) string {
		out, _ := exec.Command(server.Build(t), strings.Split(args, " ")...).CombinedOutput() // a failure lists nothing
		return string(out)
	}
	add := func(command, flags string) {
		for name := range strings.FieldsSeq(flags) {
			lines = append(lines, command+" --"+strings.Trim(name, "-,"))
		}
	}
	add("serve", strings.Join(flagInHelp.FindAllString(run("serve --help"), -1), " "))
	common := anyFlag.FindAllString(run("help common"), -1)
	add("client", strings.Join(common, " "))
	for _, row := range commandInHelp.FindAllStringSubmatch(run("help commands"), -1) {
		command, flags := row[1], strings.Fields(run("complete -- "+row[1]+" --"))
		if slices.Contains(flags, "--total-timeout") { // the lines of "client" cover its common flags
			flags = slices.DeleteFunc(flags, func(f string) bool { return slices.Contains(common, f) })
		}
		lines = append(lines, command)
		add(command, strings.Join(flags, " "))
	}
	return lines
}

var clientRoute = regexp.MustCompile(`^"/\w`)
var ownPeerRoute = regexp.MustCompile(`^"/(pando|raft)/\w`)

// routes lists the client port's routes and RPCs by their tables, and Pando's own
// routes between members.
func routes(t *testing.T) (lines []string) {
	for _, s := range sources(t) {
		if s.test || strings.HasPrefix(s.dir, "test/") {
			continue
		}
		table := s.name == "httpapi/routes.go" || s.name == "internal/security/access/classes.go"
		for n := range ast.Preorder(s.ast) {
			text, ok := n.(*ast.BasicLit)
			if ok && (ownPeerRoute.MatchString(text.Value) || table && clientRoute.MatchString(text.Value)) {
				lines = append(lines, strings.Trim(text.Value, `"`))
			}
		}
	}
	return lines
}

// metricNames lists each metric with its type and labels. Another test keeps the page equal to the code.
func metricNames(t *testing.T) []string {
	return generated.MetricsOf(contentOf(t, "../../docs/reference/metrics.md"))
}
