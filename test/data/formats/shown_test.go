package formats

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// The paths in a release's archive.
const (
	plainDir    = "data"    // a killed server's directory, with a snapshot and a later log
	managedDir  = "managed" // the directory of a server with --init
	holderDir   = "holder"  // the certificate that the server with --init has issued to "app"
	guardedDir  = "guarded" // the directories "member" and "proxy" of a cluster with only CA files
	lateDir     = "late"    // a directory whose snapshot was written late, without most events
	quietDir    = "quiet"   // a directory whose snapshot has the marks of quiet watches
	endedDir    = "ended"   // "data", a backup and a file of responses, after shares with expiring keys were ended
	backupFile  = "backup.snap"
	etcdctlFile = "etcdctl.db" // a file of `etcdctl snapshot save`, with both APIs
	bucketDir   = "bucket"
	bucketKey   = "backup.key"
	shownFile   = "shown.json"
)

// login is root's name and password, in both APIs.
const login = "root:secret"

// shown is what a release showed of its data, just before it was killed.
type shown struct {
	V2 content.State
	V3 *content.V3 // nil before 1.0.0
	// Routes has the responses of further routes. A backup holds the data behind them.
	Routes map[string]any
	// Local has the responses about files that only the data directory holds.
	Local map[string]any
	// Recent has the responses about files whose content a server drops as time passes.
	Recent map[string]any
	Time   time.Time
}

func (s shown) save(t *testing.T, dir string) {
	text, err := json.MarshalIndent(s, "", " ")
	must.Succeed(t, err, os.WriteFile(filepath.Join(dir, shownFile), text, 0o600))
}

func loadShown(t *testing.T, dir string) (s shown) {
	must.Succeed(t, json.Unmarshal(must.Read(t, filepath.Join(dir, shownFile)), &s))
	if s.V3 != nil {
		s.V3.EvenSpaces()
	}
	return s
}

// responseOf returns the JSON with which a server responds to root's GET.
func responseOf(t *testing.T, s *server.Server, path string) (response any) {
	t.Helper()
	body, err := server.FetchOK(http.DefaultClient, http.MethodGet, s.Endpoint+path, "",
		"Authorization", server.BasicAuth(login))
	must.Succeed(t, err)
	must.Succeed(t, json.Unmarshal([]byte(body), &response))
	return response
}

// missing describes the first part of a recorded response that today's response lacks, or returns
// "". Today's objects may have more fields, and today's lists more elements.
func missing(recorded, today any) string {
	switch recorded := recorded.(type) {
	case map[string]any:
		object, _ := today.(map[string]any)
		for name, value := range recorded {
			if part := missing(value, object[name]); part != "" {
				return name + ": " + part
			}
		}
	case []any:
		list, _ := today.([]any)
		for _, element := range recorded {
			if !slices.ContainsFunc(list, func(e any) bool { return missing(element, e) == "" }) {
				return fmt.Sprint("the element ", element)
			}
		}
	default:
		if !reflect.DeepEqual(recorded, today) {
			return fmt.Sprintf("%v, instead of which there is %v", recorded, today)
		}
	}
	return ""
}
