//go:build long

package bootstrap

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// setup is a cluster of etcd or of Pando that a script sets up, with that program's own etcdctl. The
// founders are a, b and c, and d is added later.
type setup struct {
	t       *testing.T
	members map[string]server.Options
	ids     map[string]string // by name, in hex
}

func newSetup(t *testing.T, binary string) *setup {
	s := &setup{t, map[string]server.Options{}, map[string]string{}}
	for _, name := range []string{"a", "b", "c", "d"} {
		s.members[name] = server.Options{
			Binary: binary, Name: name, Client: server.FreeAddr(t), Peer: server.FreeAddr(t), Args: []string{"--enable-v2"},
		}
	}
	return s
}

func (s *setup) client(name string) string { return "http://" + s.members[name].Client }
func (s *setup) peer(name string) string   { return "http://" + s.members[name].Peer }

func (s *setup) start(name string) *server.Server {
	o := s.members[name]
	founders := fmt.Sprintf("--initial-cluster=a=%s,b=%s,c=%s", s.peer("a"), s.peer("b"), s.peer("c"))
	o.Bootstrap = []string{founders}
	if name == "d" {
		o.Bootstrap = []string{founders + ",d=" + s.peer("d"), "--initial-cluster-state=existing"}
	}
	return server.Launch(s.t, o)
}

// join starts a member, and returns the member's first healthy response.
func (s *setup) join(name string) string {
	server.AwaitReady(s.t, s.start(name))
	s.learnIDs()
	var health string
	server.Eventually(s.t, name+" is healthy", func() (err error) {
		health, err = server.FetchOK(http.DefaultClient, http.MethodGet, s.client(name)+"/health", "")
		return err
	})
	return health
}

// change runs `etcdctl member`. etcd refuses that for five seconds after a member has connected.
func (s *setup) change(args ...string) (printed string) {
	server.Eventually(s.t, "member "+args[0], func() error {
		printed = s.etcdctl("2", append([]string{"member"}, args...)...)
		if !strings.HasSuffix(printed, "exit status 0") {
			return errors.New(printed)
		}
		return nil
	})
	s.learnIDs()
	return strings.NewReplacer(",", "\n", `"`, "\n").Replace(s.neutral(printed))
}

func (s *setup) learnIDs() {
	var list struct {
		Members []struct {
			ID       string
			PeerURLs []string
		}
	}
	server.GetJSON(s.t, s.client("a")+"/v2/members", &list)
	for _, m := range list.Members {
		for name := range s.members {
			if slices.Contains(m.PeerURLs, s.peer(name)) {
				s.ids[name] = m.ID
			}
		}
	}
}

func (s *setup) decimalID(name string) string {
	id, err := strconv.ParseUint(s.ids[name], 16, 64)
	must.Succeed(s.t, err)
	return fmt.Sprint(id)
}

// settle makes a the leader, and has it replicate a write.
func (s *setup) settle() {
	server.Eventually(s.t, "a leads", func() error {
		for name := range s.ids {
			_, err := server.FetchOK(http.DefaultClient, http.MethodPost,
				s.client(name)+"/v3/maintenance/transfer-leadership", `{"targetID":"`+s.decimalID("a")+`"}`)
			if err == nil {
				_, err = server.FetchOK(http.DefaultClient, http.MethodPut, s.client("a")+"/v2/keys/k?value=v", "")
				return err
			}
		}
		return errors.New("no member hands the leadership over")
	})
}

// ask returns the response to one of the questions, with a line for each fact.
func (s *setup) ask(question string) string {
	s.settle()
	words := strings.Split(question, " ")
	if words[0] != http.MethodGet && words[0] != http.MethodPost {
		return s.neutral(s.etcdctl(words[0], words[1:]...))
	}
	status, body, err := server.Fetch(http.DefaultClient, words[0], s.client(words[1])+words[2], "")
	must.Succeed(s.t, err)
	var value any
	if json.Unmarshal([]byte(body), &value) == nil {
		body = flatten("", value)
	}
	return http.StatusText(status) + "\n" + s.neutral(strings.ReplaceAll(body, ", ", "\n"))
}

// flatten makes a line of each field, and of each element of a list.
func flatten(path string, value any) (lines string) {
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			lines += flatten(path+"."+name, field)
		}
	case []any:
		for _, element := range v {
			lines += fmt.Sprintln(path, element)
		}
	default:
		lines = fmt.Sprintf("%s %T %v\n", path, v, v)
	}
	return lines
}

func (s *setup) etcdctl(api string, args ...string) string {
	if api == "2" {
		args = slices.Concat(server.PatientFlags, []string{"--no-sync"}, args)
	}
	args = append([]string{"--endpoints", s.client("a")}, args...)
	cmd := exec.Command("etcdctl", args...)
	if s.members["a"].Binary == "" {
		cmd = server.Etcdctl(s.t, args...)
	}
	cmd.Env = slices.Clone(server.PatientEtcdctl)
	if api != "unset" {
		cmd.Env = append(cmd.Env, "ETCDCTL_API="+api)
	}
	printed, _ := cmd.CombinedOutput() // the state has the failure
	return fmt.Sprintf("%s%v", printed, cmd.ProcessState)
}

// measure matches a number, a version, a duration, a time or a size. It also matches an exit status.
var measure = regexp.MustCompile(`(exit status )?\b\d[-+:.\dTZehmnµs]*( [kMG]?B)?`)

// neutral replaces everything that differs from run to run.
func (s *setup) neutral(text string) string {
	for name, id := range s.ids {
		text = strings.NewReplacer(
			s.members[name].Client, "client-"+name, s.members[name].Peer, "peer-"+name, id, "id-"+name, s.decimalID(name), "ID-"+name,
		).Replace(text)
	}
	return measure.ReplaceAllStringFunc(text, func(found string) string {
		if strings.HasPrefix(found, "exit") {
			return found
		}
		return "N"
	})
}

// metricsOfV2 returns names and types. Some metrics appear only after a request has failed.
func (s *setup) metricsOfV2() []string {
	server.Do(s.t, s.client("a"), http.MethodGet, "/v2/keys/missing")
	server.Do(s.t, s.client("a"), http.MethodDelete, "/v2/keys/missing")
	page := server.Get(s.t, s.client("a")+"/metrics")
	found := regexp.MustCompile(`TYPE etcd_(http|debugging_store)_.*`).FindAllString(page, -1)
	if len(found) == 0 {
		s.t.Error("there are no metrics for v2")
	}
	return found
}
