package bench

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	_ "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb" // registers the service's messages
	_ "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	_ "google.golang.org/grpc/health/grpc_health_v1"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	usualKeys = 2000
	// worstRatio is the most that ten times the data may cost.
	worstRatio = 15
	// leastCost is the time below which the server's own timers decide a ratio.
	leastCost = time.Millisecond
)

// BenchmarkScale runs each row of testdata/scale.txt at the usual size and at ten times that size. It
// prints the CPU time of the command and the server together, and the ratio. The least time of all
// iterations counts, because a snapshot or a garbage collection may fall into any row.
//
//	go test -run '^$' -bench Scale -benchtime 3x -timeout 1h ./test/bench
func BenchmarkScale(b *testing.B) {
	rows, _ := readScaleRows(b)
	usual, large := make([][]time.Duration, len(rows)), make([][]time.Duration, len(rows))
	for b.Loop() {
		for keys, costs := range map[int][][]time.Duration{usualKeys: usual, 10 * usualKeys: large} {
			f := newFixture(b, keys)
			for i, row := range rows {
				for range repetitions(row) {
					costs[i] = append(costs[i], f.measure(row))
				}
			}
			f.Kill()
		}
	}
	worst := 0.0
	fmt.Printf("%9s %9s %6s\n", "usual", "tenfold", "ratio")
	for i, row := range rows {
		if strings.HasPrefix(row, ">") {
			continue
		}
		one, ten := slices.Min(usual[i]), slices.Min(large[i])
		ratio, mark := ten.Seconds()/max(one, leastCost).Seconds(), ' '
		if ratio > worstRatio {
			mark = '!'
		}
		worst = max(worst, ratio)
		fmt.Printf("%6.1f ms %6.1f ms %6.1f%c %s\n", one.Seconds()*1000, ten.Seconds()*1000, ratio, mark, row)
	}
	b.ReportMetric(worst, "worst-ratio")
}

// repetitions is how often a row runs on one server. A request that changes nothing is short, so
// one garbage collection can double its time.
func repetitions(row string) int {
	if strings.HasPrefix(row, "GET") {
		return 5
	}
	return 1
}

func TestEachCommandAndRouteHasARowOrAReason(t *testing.T) {
	rows, excused := readScaleRows(t)
	for _, name := range commandsAndRoutes(t) {
		service := name[:strings.LastIndex(name, "/")+1]
		pattern := regexp.MustCompile(`^(pando|[A-Z]+) ` + regexp.QuoteMeta(name) + `($|[ /?])`)
		if !slices.ContainsFunc(rows, pattern.MatchString) && !slices.Contains(excused, name) && !slices.Contains(excused, service) {
			t.Errorf("%s is missing: want a row or a reason for it in test/bench/testdata/scale.txt", name)
		}
	}
}

// commandsAndRoutes returns the names in the help, and in the tables of both APIs.
func commandsAndRoutes(t *testing.T) (names []string) {
	for pattern, text := range map[string]string{
		`(?m)^  (\S+(?: \S+)?)  `: server.Pando(t, "help", "commands"),
		`\{path: "([^"]+)"`:       readFile(t, "../../httpapi/routes.go"),
		`(?m)^\t"(/[^"]+)": `:     readFile(t, "../../internal/security/access/classes.go"),
	} {
		found := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
		if len(found) == 0 {
			t.Fatalf("%s matches nothing, want it to find a table's names", pattern)
		}
		for _, match := range found {
			names = append(names, match[1])
		}
	}
	return names
}

func readFile(t testing.TB, name string) string {
	text, err := os.ReadFile(name)
	must.Succeed(t, err)
	return string(text)
}

// readScaleRows returns the lines that run, and the names that have a reason instead.
func readScaleRows(t testing.TB) (rows, excused []string) {
	for line := range strings.SplitSeq(readFile(t, "testdata/scale.txt"), "\n") {
		switch names, _, hasReason := strings.Cut(line, ": "); {
		case line == "", line[0] == '#':
		case line[0] == '-' && hasReason:
			excused = append(excused, strings.Split(names[len("- "):], ", ")...)
		default:
			rows = append(rows, line)
		}
	}
	return rows, excused
}

// measure runs a row, and returns its CPU time.
func (f *fixture) measure(row string) time.Duration {
	kind, rest, _ := strings.Cut(row, " ")
	target, body, _ := strings.Cut(os.Expand(rest, func(name string) string { return f.variables[name] }), " ")
	var client time.Duration
	var err error
	before := processorTime(f.b, f.Server)
	switch kind {
	case "pando", ">":
		client, err = f.shell(strings.TrimPrefix(row, "> "))
	case "GRPC", "GETRPC":
		err = f.call(target, body)
	default:
		err = f.request(kind, target, body)
	}
	if err != nil {
		f.b.Errorf("%s: %v", row, err)
	}
	return client + processorTime(f.b, f.Server) - before
}

func (f *fixture) shell(line string) (time.Duration, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(f.b.Context(), "sh", "-c", line)
	cmd.Dir, cmd.Stderr = f.work, &stderr
	for name, value := range f.variables {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("%w: %s", err, &stderr)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

func (f *fixture) request(method, target, body string) error {
	return errorOf(server.FetchOK(http.DefaultClient, method, f.Endpoint+target, body, "Content-Type", "application/x-www-form-urlencoded"))
}

// call sends one message to a gRPC method, and reads all responses.
func (f *fixture) call(method, message string) error {
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	if err != nil {
		return err
	}
	types := found.(protoreflect.MethodDescriptor)
	request := dynamicpb.NewMessage(types.Input())
	if err := prototext.Unmarshal([]byte(message), request); err != nil {
		return err
	}
	both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream, err := f.client.ActiveConnection().NewStream(f.b.Context(), both, method, grpc.MaxCallRecvMsgSize(1<<30))
	if err != nil {
		return err
	}
	err = errors.Join(stream.SendMsg(request), stream.CloseSend())
	for err == nil {
		err = stream.RecvMsg(dynamicpb.NewMessage(types.Output()))
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
