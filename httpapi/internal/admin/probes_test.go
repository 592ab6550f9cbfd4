package admin_test

import (
	"testing"

	"pando/httpapi"
	"pando/internal/member/health"
	"pando/test/harness/apitest"
)

// TestProbes: Kubernetes gets the answers of etcd 3.5.
func TestProbes(t *testing.T) {
	const all = "[+]data_corruption ok\n[+]serializable_read ok\n"
	well, ill := apitest.NewRig(t, httpapi.Options{}), apitest.NewRig(t, httpapi.Options{})
	ill.LeaderID, ill.Sick = 0, true
	for _, c := range []struct {
		target       string
		status, sick int
		body         string
	}{
		{"/livez", 200, 200, "ok\n"},
		{"/livez?verbose", 200, 200, "[+]serializable_read ok\nok\n"},
		{"/readyz", 200, 503, "ok\n"},
		{"/readyz?verbose=true", 200, 503, all + "[+]linearizable_read ok\n[+]non_learner ok\nok\n"},
		{"/readyz?exclude=linearizable_read&exclude=non_learner&exclude=other&verbose", 200, 200, all + "ok\n"},
		{"/readyz/linearizable_read", 200, 503, "ok\n"},
		{"/readyz/serializable_read", 200, 200, "ok\n"},
		{"/readyz/other", 404, 404, "404 page not found\n"},
	} {
		if w := well.Request("GET", c.target, ""); w.Code != c.status || w.Body.String() != c.body {
			t.Errorf("%s: %d %s", c.target, w.Code, w.Body)
		}
		if w := ill.Request("GET", c.target, ""); w.Code != c.sick {
			t.Errorf("%s without a leader: %d %s", c.target, w.Code, w.Body)
		}
	}
	if w := ill.Request("GET", "/readyz", ""); w.Body.String() != all+"[-]linearizable_read failed: writes cannot succeed now\n[+]non_learner ok\n\n" {
		t.Errorf("without a leader: %s", w.Body)
	}
}

func TestHealthParameters(t *testing.T) {
	for _, c := range []struct {
		alarms     health.Alarms
		leaderless bool
		query      string
		status     int
	}{
		{health.Alarms{}, true, "serializable=false", 503},
		{health.Alarms{}, true, "serializable=true", 200},
		{health.Alarms{NoSpace: true}, false, "serializable=true&exclude=CORRUPT", 503},
		{health.Alarms{NoSpace: true}, false, "exclude=CORRUPT&exclude=NOSPACE", 200},
		{health.Alarms{NoSpace: true}, true, "exclude=NOSPACE", 503},
		{health.Alarms{MembersDiffer: true}, false, "", 200},
	} {
		r := apitest.NewRig(t, httpapi.Options{Alarms: func() health.Alarms { return c.alarms }})
		r.Sick = c.leaderless
		w := r.Request("GET", "/health?"+c.query, "")
		if w.Code != c.status || (w.Header().Get("X-Pando-Alarm") != "") != c.alarms.MembersDiffer {
			t.Errorf("%+v: %d %v %s", c, w.Code, w.Header(), w.Body)
		}
	}
}

func TestHealthBodies(t *testing.T) {
	for _, c := range []struct {
		alarms       health.Alarms
		leaderless   bool
		target, body string
	}{
		{health.Alarms{}, false, "/health", `{"health": "true"}`},
		{health.Alarms{}, true, "/health", `{"health": "false"}` + "\n"},
		{health.Alarms{}, true, "/health?exclude=NOSPACE", `{"health": "false", "reason": "RAFT NO LEADER"}` + "\n"},
		{health.Alarms{Corrupt: true}, false, "/health", `{"health": "false", "reason": "ALARM CORRUPT"}` + "\n"},
		{health.Alarms{Corrupt: true}, false, "/health?exclude=CORRUPT", `{"health": "true"}`},
		{health.Alarms{Corrupt: true}, false, "/readyz/data_corruption", "[-]data_corruption failed: alarm activated: CORRUPT\n\n"},
		{health.Alarms{Standby: true}, false, "/readyz/non_learner", "[-]non_learner failed: not supported for learner\n\n"},
		{health.Alarms{Standby: true, Corrupt: true}, true, "/livez", "ok\n"},
		{health.Alarms{FromEtcd3: true}, false, "/health", `{"health":"true","reason":""}`},
		{health.Alarms{FromEtcd3: true, EtcdVersion: "3.2.0"}, false, "/health", `{"health": "true"}`},
		{health.Alarms{FromEtcd3: true, EtcdVersion: "3.3.0"}, false, "/health", `{"health":"true"}`},
		{health.Alarms{FromEtcd3: true, EtcdVersion: "3.4.0"}, false, "/health", `{"health":"true"}`},
		{health.Alarms{FromEtcd3: true, EtcdVersion: "3.5.0"}, false, "/health", `{"health":"true","reason":""}`},
		{health.Alarms{FromEtcd3: true, EtcdVersion: "3.10.0"}, false, "/health", `{"health":"true","reason":""}`},
		{health.Alarms{FromEtcd3: true, EtcdVersion: "3.4.0"}, true, "/health", `{"health":"false","reason":"RAFT NO LEADER"}` + "\n"},
		{health.Alarms{FromEtcd3: true}, true, "/health", `{"health":"false","reason":"RAFT NO LEADER"}` + "\n"},
		{health.Alarms{FromEtcd3: true, NoSpace: true}, false, "/health", `{"health":"false","reason":"ALARM NOSPACE"}` + "\n"},
	} {
		r := apitest.NewRig(t, httpapi.Options{Alarms: func() health.Alarms { return c.alarms }})
		if r.Sick = c.leaderless; r.Sick {
			r.LeaderID = 0
		}
		if w := r.Request("GET", c.target, ""); w.Body.String() != c.body {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}
