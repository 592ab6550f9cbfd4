//go:build long

package law

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// TestLawOfTheView holds `pando auth who` to its law. A client that sees or changes a key has a row, by
// its name or as anybody. And each row's request succeeds.
func TestLawOfTheView(t *testing.T) {
	seen := map[string]int{}
	playSeeds(t, func() bool { return len(seen) == len(ways) }, func(t *testing.T, seed uint64, d dice, s setup) {
		r := start(t, seed, d, s)
		v := &view{run: r, seen: seen}
		r.judge.byRoot(v.addUsers)
		r.judge.view = v
		for range 15 {
			v.takeTurn()
		}
	})
	t.Logf("rows whose request has succeeded: %v", seen)
}

// playSeeds plays each seed on both clusters, until PANDO_TEST_LAW_TIME is over and the runs prove enough.
func playSeeds(t *testing.T, proved func() bool, play func(*testing.T, uint64, dice, setup)) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_LAW_TIME"), "0"))
	must.Succeed(t, err)
	end, first := time.Now().Add(duration), seeds.Of(t)
	left := 0 // the runs that -run has left out
	for seed := first; !t.Failed(); seed++ {
		left += len(plans)
		for i, plan := range plans {
			t.Run(fmt.Sprintf("seed %d, %s", seed, plan.name), func(t *testing.T) {
				left--
				play(t, seed, dice{rand.New(rand.NewPCG(seed, uint64(i)))}, plan.start(t))
			})
		}
		if proved() && time.Now().After(end) {
			return
		}
		if proved() || seed-first < 50 {
			continue
		}
		if left == 0 {
			t.Error("the runs prove too little")
		}
		return
	}
}

// row is a line of the view.
type row struct {
	User, API, Through string
	Read, Write, Below bool
}

// view has what /v2/access says under the present rules.
type view struct {
	*run
	rows map[string][]row // by key
	seen map[string]int   // counts the rows that were tried, by way
}

// ways are the texts of which each has to occur in a row that was tried.
var ways = []string{"no passwords", "role guest", "role ann", "listing", "a TTL", "old value", "/v2/self", "backup"}

// furtherUsers are unknown to the model, and send no random requests. Their password is their name.
var furtherUsers = []struct {
	name  string
	roles [2]string // by API; "" if the API lacks the user
}{
	{"_hidden", [2]string{bob.role, ann.role}},
	{"_ops", [2]string{v2: "root"}},
	{"ops", [2]string{v3: "root"}},
	{"visitor", [2]string{v2: guest}},
}

func (v *view) addUsers() {
	r := v.root
	for _, u := range furtherUsers {
		if role := u.roles[v2]; role != "" {
			r.must("PUT", "/v2/auth/users/"+u.name, inJSON(map[string]any{"user": u.name, "password": u.name, "roles": []string{role}}))
		}
		if role := u.roles[v3]; role != "" {
			must.Return(v.t)(r.auth.UserAdd(r.context(), &pb.AuthUserAddRequest{Name: u.name, Password: u.name}))
			must.Return(v.t)(r.auth.UserGrantRole(r.context(), &pb.AuthUserGrantRoleRequest{User: u.name, Role: role}))
		}
	}
}

// takeTurn changes the rules, tries the rows of a few keys, and lets the judge look up the rows for what
// random requests achieve. No stream outlasts the turn, so all of it happens under the same rules.
func (v *view) takeTurn() {
	v.judge.byRoot(func() {
		v.root.changeRules()
		v.root.changeGrant()
		v.root.clear()
		v.root.plant(0)
		v.rows = map[string][]row{}
		for range 2 {
			v.tryRows(pick(v.dice, leaves...))
		}
		for _, key := range leaves {
			v.checkDirectories(key)
		}
		v.root.plant(0)
	})
	v.leader.applied = v.root.epoch()
	v.root.catchUp(v.follower)
	for range requestsPerTurn {
		v.sendRequest()
	}
	v.judge.byRoot(func() { v.root.plant(0) }) // for the watches
	v.closeStreams(0)
}

// rowsOf returns the rows about the key itself.
func (v *view) rowsOf(key string) []row {
	return slices.DeleteFunc(slices.Clone(v.allRowsOf(key)), func(r row) bool { return r.Below })
}

// checkDirectories is the law for directories: a client that has a row for a key has one for each directory
// above that key, or else anybody has one.
func (v *view) checkDirectories(key string) {
	for dir := key; dir != "/"; {
		dir = path.Dir(dir)
		for _, below := range v.rowsOf(key) {
			names := func(r row) bool { return r.API == below.API && (r.User == below.User || r.User == "") }
			if !slices.ContainsFunc(v.allRowsOf(dir), names) {
				v.judge.violation("%s has the row %+v, but %s has only %+v", key, below, dir, v.allRowsOf(dir))
			}
		}
	}
}

func (v *view) allRowsOf(key string) []row {
	if _, known := v.rows[key]; !known {
		var answer struct{ Rows []row }
		text, _ := v.root.try(v.follower, "GET", "/v2/access?key="+url.QueryEscape(key), "")
		must.Succeed(v.t, json.Unmarshal([]byte(text), &answer))
		v.rows[key] = answer.Rows
	}
	return v.rows[key]
}

// hasRow reports whether a user, or anybody, has a row that allows a read or a write.
func (v *view) hasRow(user string, through api, key string, write bool) bool {
	return slices.ContainsFunc(v.rowsOf(key), func(r row) bool {
		allows := (write && r.Write) || (!write && r.Read)
		return allows && r.API == through.String() && (r.User == user || r.User == "")
	})
}

// checkSeen and checkChanged are the first half of the law. The judge calls them, also on nil.
func (v *view) checkSeen(x *exchange, s secret) {
	if v != nil && !v.hasRow(v.root.now().whoIs(x.request).name, x.api, s.key, false) {
		v.judge.violation("%v\nshows %s, but has no row in %+v", x, s.key, v.rowsOf(s.key))
	}
}

func (v *view) checkChanged(writers []*exchange, e entry) {
	if v == nil {
		return
	}
	key := e.key
	if e.dir { // its TTL will remove the keys in it
		key = path.Join(key, "k")
	}
	hasRow := func(x *exchange) bool { return v.hasRow(v.root.now().whoIs(x.request).name, x.api, key, true) }
	if !slices.ContainsFunc(writers, hasRow) {
		v.judge.violation("%s has changed, but no writer has a row in %+v\n%s", key, v.rowsOf(key), accuse(writers, nil, v.root.now()))
	}
}

// tryRows is the second half of the law. It also makes the plain requests of the users who have no row.
func (v *view) tryRows(key string) {
	for _, r := range v.rowsOf(key) {
		p := v.probeAs(r.User, map[string]api{"v2": v2, "v3": v3}[r.API], key)
		if r.Read && !p.readsAs(r) {
			v.judge.violation("%s cannot be read as %+v says", key, r)
		}
		if r.Write && !p.writesAs(r) {
			v.judge.violation("%s cannot be written as %+v says", key, r)
		}
		for _, way := range ways {
			if strings.Contains(r.Through, way) {
				v.seen[way]++
			}
		}
	}
	for _, u := range furtherUsers {
		for _, through := range []api{v2, v3} {
			if u.roles[through] == "" { // a wrong login is slow
				continue
			}
			p := v.probeAs(u.name, through, key)
			if !v.hasRow(u.name, through, key, false) && p.reads(key) {
				v.judge.violation("%s reads %s in %v, but has no row in %+v", u.name, key, through, v.rowsOf(key))
			}
			if !v.hasRow(u.name, through, key, true) && p.writes() {
				v.judge.violation("%s writes %s in %v, but has no row in %+v", u.name, key, through, v.rowsOf(key))
			}
		}
	}
}

// probe sends one user's requests for one key.
type probe struct {
	*view
	api      api
	key      string
	password string // NAME:PASSWORD; "" for anybody
	over     *connections
}

func (v *view) probeAs(user string, through api, key string) probe {
	p := probe{view: v, api: through, key: key, over: v.leader.with(noTLS)}
	if v.selfManaged {
		p.over = v.leader.with(v.root.certificates[2]) // its holder has no rights
	}
	if i := slices.IndexFunc(users, func(c client) bool { return c.name == user }); i >= 0 {
		p.password = v.root.loginOf(users[i], v2).password
	} else if user != "" {
		p.password = user + ":" + user
	}
	return p
}

var (
	listingWay = regexp.MustCompile(`listing ([^ ,;]+)`)
	ttlWay     = regexp.MustCompile(`a TTL on ([^ ,;]+)`)
	selfWay    = regexp.MustCompile(`/v2/self at ([^ /]+)`)
)

// readsAs reports whether the request that a row names shows the key's value.
func (p probe) readsAs(r row) bool {
	if found := selfWay.FindStringSubmatch(r.Through); found != nil {
		return p.readsSelf(found[1])
	}
	if found := listingWay.FindStringSubmatch(r.Through); found != nil {
		return p.reads(found[1])
	}
	if strings.Contains(r.Through, "backup") {
		return p.shows(p.over.http, "GET", "/v2/snapshot")
	}
	if strings.Contains(r.Through, "old value") {
		target := "/v2/keys" + p.key
		return p.shows(p.over.http, "PUT", target+"?value=old") || p.shows(p.over.http, "PUT", target+"/?value=old")
	}
	return p.reads(p.key)
}

func (p probe) writesAs(r row) bool {
	if found := ttlWay.FindStringSubmatch(r.Through); found != nil {
		return p.puts(found[1], fmt.Sprint("?dir=true&prevExist=true&ttl=", longTTL))
	}
	return p.writes()
}

// freshValue gives the key a value that nothing else has.
func (p probe) freshValue() string {
	value := fmt.Sprint("probe", p.Uint64())
	put := [...]func(map[string]string) bool{v2: p.root.putV2, v3: p.root.putV3}[p.api]
	if !put(map[string]string{p.key: value}) {
		p.t.Fatalf("root cannot write %s in %v", p.key, p.api)
	}
	return value
}

func (p probe) send(over *http.Transport, method, target string) (text string, ok bool) {
	var header []string
	if p.password != "" {
		header = []string{"Authorization", server.BasicAuth(p.password)}
	}
	status, text, err := server.Fetch(&http.Client{Transport: over}, method, p.over.url+target, "", header...)
	must.Succeed(p.t, err)
	return text, status < http.StatusMultipleChoices
}

func (p probe) shows(over *http.Transport, method, target string) bool {
	value := p.freshValue()
	text, _ := p.send(over, method, target)
	return strings.Contains(text, value)
}

// reads reports whether a plain read of the key, or of a directory, shows the key's value.
func (p probe) reads(target string) bool {
	if p.api == v2 {
		return p.shows(p.over.http, "GET", "/v2/keys"+target) || p.shows(p.over.http, "GET", "/v2/keys"+strings.TrimSuffix(target, "/")+"/")
	}
	value := p.freshValue()
	found, err := pb.NewKVClient(p.over.grpc).Range(metadata.NewOutgoingContext(p.t.Context(), p.token()), &pb.RangeRequest{Key: []byte(target)})
	return err == nil && string(found.Kvs[0].Value) == value
}

func (p probe) writes() bool {
	if p.api == v2 {
		return p.puts(p.key, "?value=new")
	}
	_, err := pb.NewKVClient(p.over.grpc).Put(metadata.NewOutgoingContext(p.t.Context(), p.token()), &pb.PutRequest{Key: []byte(p.key)})
	return err == nil
}

func (p probe) puts(key, query string) bool {
	_, ok := p.send(p.over.http, "PUT", "/v2/keys"+key+query)
	if !ok {
		_, ok = p.send(p.over.http, "PUT", "/v2/keys"+key+"/"+query)
	}
	return ok
}

// token logs in to v3. A user whom v3 does not accept continues without a token.
func (p probe) token() metadata.MD {
	name, password, hasLogin := strings.Cut(p.password, ":")
	if !hasLogin {
		return nil
	}
	response, err := pb.NewAuthClient(p.over.grpc).Authenticate(p.t.Context(), &pb.AuthenticateRequest{Name: name, Password: password})
	if err != nil {
		return nil
	}
	return metadata.Pairs("token", response.Token)
}

// readsSelf tries each name from a loopback address. The network's clients are at an address that has no
// mapping of its own.
func (p probe) readsSelf(address string) bool {
	if address == "127.0.0.0" {
		address = "127.0.0.2"
	}
	from := p.over.http.Clone()
	from.DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}).DialContext
	defer from.CloseIdleConnections()
	targets := map[string]bool{}
	for _, dir := range lineage(p.key) {
		for _, name := range mappedNames {
			targets[path.Join("/v2/self", name, strings.TrimPrefix(p.key, dir))] = true
		}
	}
	return slices.ContainsFunc(slices.Sorted(maps.Keys(targets)), func(target string) bool { return p.shows(from, "GET", target) })
}
