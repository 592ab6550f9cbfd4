package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dustin/go-humanize/english"

	"pando/client"
	"pando/httpapi"
	"pando/test/harness/apitest"
	"pando/test/harness/must"
)

// trio is three stores, a, b and c, to which a test applies writes as a log would.
type trio struct {
	stores  []*apitest.Rig
	sources []Source
	// listing is called before each listing, which it counts from 1. It returns the store that responds.
	listing func(n int, asked *apitest.Rig) *apitest.Rig
}

func newTrio(t *testing.T) *trio {
	all := &trio{listing: func(_ int, asked *apitest.Rig) *apitest.Rig { return asked }}
	listings := 0
	for _, name := range []string{"a", "b", "c"} {
		own := apitest.NewRig(t, httpapi.Options{})
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			store := own
			if r.FormValue("recursive") == "true" {
				listings++
				store = all.listing(listings, own)
			}
			if r.Method != http.MethodGet || r.FormValue("recursive") == r.FormValue("quorum") {
				t.Errorf("%s %s is neither a quorum read of one key nor a plain listing", r.Method, r.URL)
			}
			store.Handler.ServeHTTP(w, r)
		}))
		t.Cleanup(port.Close)
		c, err := client.New(client.Config{Endpoints: []string{port.URL}})
		must.Succeed(t, err)
		all.stores = append(all.stores, own)
		all.sources = append(all.sources, Source{Name: name, Client: c})
	}
	all.write("PUT /d/k?value=1")
	return all
}

func apply(store *apitest.Rig, write string) {
	if method, target, ok := strings.Cut(write, " "); ok {
		store.Request(method, "/v2/keys"+target, "")
	}
}

func (all *trio) write(write string) {
	for _, store := range all.stores {
		apply(store, write)
	}
}

func TestCompareFindsTheOddMemberInEachPlace(t *testing.T) {
	for name, c := range map[string]struct {
		usual, odd string
		differs    bool
		example    string
	}{
		"a value":                  {"PUT /x?value=1", "PUT /x?value=2", true, "/x"},
		"a missing key":            {"PUT /x?value=1", "PUT /_hidden?value=1", true, "/x"},
		"an extra key":             {"PUT /_hidden?value=1", "PUT /x?value=1", true, "/x"},
		"a kind":                   {"PUT /x?value=", "PUT /x?dir=true", true, "/x"},
		"an expiry":                {"PUT /x?ttl=100", "PUT /x?ttl=101", true, "/x"},
		"a createdIndex":           {"PUT /d/k?value=1", "PUT /d/k?value=1&prevExist=true", true, "/d/k"},
		"a lower index":            {"PUT /_hidden?value=1", "", true, ""},
		"a higher index":           {"", "PUT /_hidden?value=1", true, ""},
		"a directory's TTL":        {"PUT /x?dir=true&ttl=100", "PUT /x?dir=true", false, ""},
		"bytes that etcd replaces": {"PUT /x%ff?value=%ff%fe", "PUT /x%EF%BF%BD?value=%EF%BF%BD%EF%BF%BD", false, ""},
	} {
		for odd := range 3 {
			all := newTrio(t)
			apply(all.stores[odd], c.odd)
			apply(all.stores[(odd+1)%3], c.usual)
			apply(all.stores[(odd+2)%3], c.usual)
			got := Compare(t.Context(), all.sources)
			if len(got.Compared) != 3 || (len(got.Differences) > 0) != c.differs {
				t.Errorf("%s at member %d: %+v", name, odd, got)
			}
			for _, d := range got.Differences {
				if d.Example != c.example || !strings.Contains(fmt.Sprint(d.Between), all.sources[odd].Name) {
					t.Errorf("%s at member %d: %+v", name, odd, d)
				}
			}
		}
	}
}

func TestWritesBetweenListingsAreNoDifference(t *testing.T) {
	all := newTrio(t)
	all.listing = func(n int, asked *apitest.Rig) *apitest.Rig {
		all.write(fmt.Sprint("PUT /busy?value=", n))
		all.write(fmt.Sprint("PUT /new", n))
		all.write(fmt.Sprint("DELETE /new", n-1))
		return asked
	}
	if got := fmt.Sprint(Compare(t.Context(), all.sources)); got != "{[a b c] 2 [] [] true}" {
		t.Error(got)
	}
}

func TestUnreadMembersNeverAgree(t *testing.T) {
	protected, outdated := apitest.NewAuthRig(t), apitest.NewRig(t, httpapi.Options{})
	for name, c := range map[string]struct {
		listing  int
		instead  *apitest.Rig // nil: the time is up
		compared string
		unread   string
	}{
		"a refusal":              {2, protected, "a and c", "{b listing all keys needs the password"},
		"a refusal by etcd":      {1, protected, "b and c", "{a listing all keys needs the password"},
		"a restart":              {3, outdated, "a and b", "{c the member has restarted"},
		"the second visit fails": {4, outdated, "b and c", "{a the member has restarted"},
		"too many keys":          {3, nil, "", "{c late"},
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		all := newTrio(t)
		all.listing = func(n int, asked *apitest.Rig) *apitest.Rig {
			switch {
			case n != c.listing:
			case c.instead != nil:
				return c.instead
			default:
				cancel(errors.New("late"))
			}
			return asked
		}
		got := Compare(ctx, all.sources)
		cancel(nil)
		if english.WordSeries(got.Compared, "and") != c.compared || !strings.Contains(fmt.Sprint(got.Unread), c.unread) ||
			len(got.Differences) > 0 || len(got.Compared)+len(got.Unread) != 3 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
