package overview

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// Each case changes a healthy cluster, in which a leads and b follows.
func TestJudge(t *testing.T) {
	const bucket = `"status":{"offsite":{"everySeconds":10,"ageSeconds":`
	for _, c := range []struct{ cluster, a, b, want, notes string }{
		{},
		{cluster: `"self":"3"`, want: "3 has not caught up"},
		{b: `"status":null`, notes: "The health of b is unknown"},
		{b: `"status":null,"missedBy":["1"]`, want: "b does not respond to a"},
		{a: `"missedBy":["2"]`, want: "b cannot connect to a"},
		{b: `"connected":false,"missedBy":["1"],"status":{"unhealthy":"x"}`, want: "b is cut off from a"},
		{b: `"name":"","status":{"unhealthy":"it is catching up"}`, want: "2 is unhealthy (it is catching up)"},
		{b: `"status":{"filesDamaged":true}`, want: "A file of b is damaged"},
		{b: `"status":{"overdueCertificates":{"ca":-1}}`, want: "A CA certificate of b has expired"},
		{b: `"status":{"migrating":true}`, notes: "The move from etcd is not finished"},
		{b: `"connected":false,"status":null`, want: "b cannot be reached"},
		{b: `"name":"","connected":false,"status":null`, want: "The new member 2 cannot be reached"},
		{b: `"differs":"differs"`, want: "The data of b differs"},
		{b: `"unhealthy":"ALARM NOSPACE"`, want: "b is unhealthy (ALARM NOSPACE)"},
		{b: `"status":{"diskFree":0,"diskFull":true}`, want: "The disk of b is full"},
		{b: `"status":{"diskFree":536870911}`, want: "The disk of b is nearly full"},
		{b: `"status":{"diskFree":536870912,"v2Bytes":80,"v2Quota":100,"v3Bytes":9}`},
		{b: `"status":{"v2Bytes":81,"v2Quota":100}`, want: "b uses 81 % of the v2 quota"},
		{b: `"status":{"v3Bytes":81,"v3Quota":100}`, want: "b uses 81 % of the v3 quota"},
		{b: `"status":{"v3Bytes":100,"v3Quota":100,"v3Full":true}`, want: "b has no room for v3 keys"},
		{b: `"status":{"clockAheadSeconds":-61}`, want: "The clock of b is 1m1s behind"},
		{b: `"status":{"certificate":{"leftSeconds":4e5,"lifeSeconds":1e6}}`},
		{b: `"status":{"certificate":{"leftSeconds":3e5,"lifeSeconds":1e6}}`, want: "The certificate of b expires in 3 days"},
		{a: `"status":{"appends":{"2":0.2}}`}, // b is far away
		{b: `"status":{"diskStalls":true}`, want: "b is slow"},
		{b: `"status":{"leaderFlaps":true}`},
		{a: `"status":{"applied":5001}`, want: "b is 5001 entries behind"},
		{b: `"status":{"applied":1}`},
		{b: `"status":{"backup":{"everySeconds":60,"ageSeconds":420}}`},
		{b: `"status":{"backup":{"everySeconds":60,"ageSeconds":421}}`, want: "The backups of b fail"},
		{cluster: `"leader":""`, b: `"status":{"backup":{"failing":true}}`, want: "a knows no leader"},
		{a: bucket + `9000}}`, b: bucket + `7,"failing":true}}`},
		{a: bucket + `null}}`, b: bucket + `91}}`, want: "The offsite backups are behind"},
		{b: bucket + `7}}`, want: "The offsite backups are behind"},
		{
			`"raised":["CORRUPT"],"siteDanger":"x"`, `"status":{"syncSeconds":1}`, `"differs":"x","status":{"quarantined":true}`,
			"The alarm CORRUPT is raised; b is quarantined; a is slow; The cluster depends on one site", "",
		},
	} {
		cluster := Cluster{Self: "1", Leader: "1", Members: []Member{
			{ID: "1", Name: "a", Connected: true, Status: &Status{}},
			{ID: "2", Name: "b", Connected: true, Status: &Status{}},
		}}
		for into, fields := range map[any]string{&cluster: c.cluster, &cluster.Members[0]: c.a, &cluster.Members[1]: c.b} {
			must.Succeed(t, json.Unmarshal([]byte("{"+fields+"}"), into))
		}
		cluster.Judge()
		cluster.Judge() // as the command does after the server
		texts := func(all []Problem) string {
			var each []string
			for _, p := range all {
				each = append(each, p.Text)
			}
			return strings.Join(each, "; ")
		}
		if got := texts(cluster.Notes); got != c.notes {
			t.Errorf("%+v: got the notes %q", c, got)
		}
		if got := texts(cluster.Problems); got != c.want || cluster.Healthy != (c.want == "") {
			t.Errorf("%+v: got %q, healthy: %t", c, got, cluster.Healthy)
		}
	}
}

// Two dead members look the same to the third, except that its reads fail.
func TestAMemberThatCannotDialIsNamedFirst(t *testing.T) {
	for unhealthy, want := range map[string]string{
		"": "a cannot open connections to the other voters", "its linearizable reads time out": "b cannot be reached",
	} {
		c := Cluster{Self: "1", Leader: "2", Members: []Member{
			{ID: "1", Name: "a", Connected: true, Status: &Status{Unhealthy: unhealthy}},
			{ID: "2", Name: "b", MissedBy: []string{"1"}}, {ID: "3", Name: "c", MissedBy: []string{"1"}},
		}}
		c.Judge()
		if got := c.Problems[0].Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A member at its connection limit refuses this client too, which is no reason to suspect the network.
func TestARefusalAtTheLimitDoesNotBlameTheFirewall(t *testing.T) {
	const refused = "503 Service Unavailable: etcdserver: too many connections"
	for _, c := range []struct {
		atLimit, reason string
		notes           int
		firewall        bool
	}{
		{atLimit: "connections", reason: refused},
		{atLimit: "connections", reason: "no response within 2s"},
		{reason: refused, notes: 1}, // the member has reported before its first refusal
		{atLimit: "watchers", reason: "connection refused", notes: 1, firewall: true},
	} {
		cluster := Cluster{
			Self: "1", Leader: "1", Members: []Member{{ID: "1", Connected: true, Status: &Status{AtLimit: c.atLimit}}},
			BadEndpoints: []BadEndpoint{{Member: "1", Reason: c.reason}},
		}
		cluster.Judge()
		if len(cluster.Notes) != c.notes || strings.Contains(fmt.Sprint(cluster.Notes), "firewall") != c.firewall {
			t.Errorf("%+v: got the notes %v", c, cluster.Notes)
		}
	}
}
