package migrate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pando/config"
)

func TestJudge(t *testing.T) {
	running := func(cluster string, auth bool, versions ...string) Facts {
		f := Facts{Running: true, ClusterVersion: cluster, V3Auth: auth}
		for _, v := range versions {
			m := Member{Name: "m", Version: v, Pando: v == "pando"}
			if v == "" {
				m.Unreached = errors.New("no route")
			}
			f.Members = append(f.Members, m)
		}
		return f
	}
	configured := func(args ...string) Facts {
		f := running("3.5.0", false, "3.5.33")
		var err error
		if f.Config, err = config.Parse(args); err != nil {
			t.Fatal(err)
		}
		return f
	}
	outside := running("3.5.0", false, "3.5.33", "")
	outside.Outside = true
	brackets := running("3.3.0", false, "3.3.15", "3.3.15")
	brackets.Members[1].PeerURLs = []string{"http://[127.0.0.1]:2380"}
	for name, c := range map[string]struct {
		facts Facts
		want  Way
		says  string
	}{
		"2.3":                {running("2.3.0", false, "2.3.8"), Live, ""},
		"3.1":                {running("3.1.0", false, "3.1.16"), Stopped, "no other version"},
		"early 3.2":          {running("3.2.0", false, "3.2.9", "3.2.10"), Stopped, "3.2.9"},
		"3.2":                {running("3.2.0", false, "3.2.10", "3.2.32"), Live, ""},
		"3.3":                {running("3.3.0", false, "3.3.0", "3.3.25"), Live, ""},
		"3.3 with passwords": {running("3.3.0", true, "3.3.25"), Stopped, "v3 authentication is on"},
		"3.3 with keys":      {Facts{ClusterVersion: "3.3.0", V3Keys: true}, Stopped, "has v3 keys"},
		"3.3 with leases":    {Facts{ClusterVersion: "3.3.0", V3Leases: true}, Stopped, "has leases"},
		"3.2's leases":       {Facts{Running: true, ClusterVersion: "3.2.0", LeasesUnknown: true}, Live, "add --data-dir"},
		"3.3's directory":    {Facts{ClusterVersion: "3.3.0"}, Live, ""},
		"3.2's directory":    {Facts{ClusterVersion: "3.2.0"}, Live, "at least etcd 3.2.10"},
		"3.4 with keys":      {Facts{Running: true, ClusterVersion: "3.4.0", V3Keys: true}, Live, ""},
		"all are silent":     {running("3.4.0", true, "", "", ""), Unknown, "m could not be asked"},
		"most are silent":    {running("3.4.0", false, "3.4.23", "", ""), Unknown, "m could not be asked"},
		"two of five":        {running("3.4.0", false, "3.4.23", "3.4.23", "3.4.23", "", ""), Live, "Start it first"},
		"one rules it out":   {running("3.4.0", true, "3.4.23", "", ""), Stopped, "3.4.44"},
		"from outside":       {outside, Unknown, "m could not be asked"},
		"3.4":                {running("3.4.0", false, "3.4.4", "3.4.23"), Live, ""},
		"early 3.4":          {running("3.4.0", false, "3.4.3"), Stopped, "3.4.4"},
		"early 3.5":          {running("3.5.0", false, "3.5.33", "3.5.2"), Stopped, "3.5.2"},
		"3.6":                {running("3.6.0", false, "3.6.4"), Stopped, "no other version"},
		"an upgrade":         {running("3.4.0", false, "3.4.23", "3.5.33"), Stopped, "upgrade"},
		"old rights":         {running("3.4.0", true, "3.4.23"), Stopped, "learner may join"},
		"new rights":         {running("3.5.0", true, "3.5.30"), Live, ""},
		"a silent member":    {running("3.5.0", false, "3.5.33", ""), Live, "Start it first"},
		"silent in 2.3":      {running("2.3.0", false, "2.3.8", "2.3.8", ""), Live, "Start it first"},
		"silent, and early":  {running("3.5.0", false, "3.5.2", ""), Stopped, "3.5.2"},
		"silent, and begun":  {running("3.5.0", false, "3.5.33", "pando", ""), Begun, "Start it first"},
		"2.3's directory":    {Facts{ClusterVersion: "2.3.0", Members: []Member{{Name: "m"}}}, Live, ""},
		"begun":              {running("3.4.0", false, "3.4.23", "pando"), Begun, ""},
		"a directory":        {Facts{ClusterVersion: "3.4.0", V3Auth: true}, Live, "3.4.44"},
		"damage":             {Facts{Obstacles: []Obstacle{{Problem: "is damaged"}}}, Impossible, "damaged"},
		"lease checkpoints":  {configured("--experimental-enable-lease-checkpoint"), Stopped, "checkpoints"},
		"IPv4 in brackets":   {brackets, Impossible, "member update"},
		"v2 in v3":           {configured("--experimental-enable-v2v3=/v2"), Impossible, "v2v3"},
	} {
		r := Judge(c.facts)
		if reasons := strings.Join(r.Reasons, "\n"); r.Move != c.want || !strings.Contains(reasons, c.says) || c.says == "" && reasons != "" || r.Next == "" {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestCertificateFlagsThatContradictEtcd(t *testing.T) {
	const client = "--listen-client-urls https://localhost:1 --advertise-client-urls https://localhost:1 " +
		"--cert-file c --key-file k --trusted-ca-file ca"
	const peerFiles = "--peer-cert-file c --peer-key-file k --peer-trusted-ca-file ca"
	const peer = peerFiles + " --listen-peer-urls https://localhost:2"
	for _, c := range []struct{ versions, flags, remedy string }{
		{"2.3.8 3.2.21 3.3.25", client, "Set --client-cert-auth=true"},
		{"2.3.8 3.3.25", peer, "Set --peer-client-cert-auth=true"},
		{"2.3.8 3.3.25", client + " --client-cert-auth=false", ""},
		{"3.3.25 3.4.23", client + " --client-cert-auth", ""},
		{"3.3.25", peerFiles, ""}, // the peer port has only http
		{"3.4.23 3.7.3", client + " " + peer, ""},
		{"3.4.23 3.5.33 3.7.3", client + " --client-cert-auth=false", ""},
		{"3.5.33", peer + " --peer-client-cert-auth=false", ""},
	} {
		cfg, err := config.Parse(strings.Fields("--name m " + c.flags))
		if err != nil {
			t.Fatal(err)
		}
		for version := range strings.FieldsSeq(c.versions) {
			for name, f := range map[string]Facts{
				"a directory":  {ClusterVersion: version[:3] + ".0", Members: []Member{{Name: "m"}}},
				"a begun move": {Running: true, ClusterVersion: "3.5.0", Members: []Member{{Pando: true}, {Name: "m", Version: version}}},
			} {
				f.Config = cfg
				got := Judge(f).Obstacles
				if (len(got) > 0) != (c.remedy != "") || !strings.Contains(fmt.Sprint(got), c.remedy) {
					t.Errorf("%s of etcd %s with %s: %v; want %q", name, version, c.flags, got, c.remedy)
				}
			}
		}
	}
}

func TestStoppedSingleServerNeedsNoSecondCheck(t *testing.T) {
	r := Judge(Facts{ClusterVersion: "3.5.0", Members: []Member{{Name: "m"}}})
	if r.Next != nextRestart || len(r.Reasons) > 0 {
		t.Errorf("%+v", r)
	}
}

func TestSingleServerNeedsNoLearner(t *testing.T) {
	r := Judge(Facts{Running: true, ClusterVersion: "3.4.0", Members: []Member{{Name: "m", Version: "3.4.23"}}})
	if r.Next != nextRestart || strings.Contains(strings.Join(r.Differences, "\n"), "migrate finish") {
		t.Errorf("%+v", r)
	}
}

func TestOldEtcdGetsNoAdviceForLaterVersions(t *testing.T) {
	members := []Member{{Name: "a", Version: "3.3.25"}, {Name: "b", Version: "3.3.25"}}
	for _, auth := range []bool{false, true} {
		report := fmt.Sprint(Judge(Facts{Running: true, ClusterVersion: "3.3.0", Members: members, V3Auth: auth}))
		if strings.Contains(report, "learner") || strings.Contains(report, "--enable-v2") {
			t.Error(report)
		}
	}
}

func TestDifferencesDependOnTheVersion(t *testing.T) {
	for text, c := range map[string]struct{ with, without string }{
		"`;`":             {"2.3.8 3.3.27 3.4.22 3.5.6", "3.4.23 3.5.7 3.6.0"},
		"SHA-1":           {"2.3.8 3.4.24 3.5.7", "3.4.25 3.5.8"},
		"negative serial": {"3.1.16 3.4.35 3.5.18", "3.4.36 3.5.19"},
		"needs a login":   {"3.3.15 3.4.41 3.5.27 3.6.8", "3.4.42 3.5.28 3.7.0"},
		"snapshot status": {"3.2.26", "2.3.8 3.2.27 3.3.15"},
		"etcdctl backup":  {"3.3.15 3.5.33", "2.3.8 3.6.0"},
		"--user root":     {"3.2.27 3.4.23", "2.3.8"},
	} {
		for version := range strings.FieldsSeq(c.with + " " + c.without) {
			f := Facts{ClusterVersion: version[:3] + ".0", Members: []Member{{Version: version}}, V2Keys: true, V3Auth: true}
			named := strings.Contains(fmt.Sprint(Judge(f).Differences), text)
			if named != strings.Contains(c.with, version) {
				t.Errorf("etcd %s: %s is named: %t", version, text, named)
			}
		}
	}
}

func TestPandosVersionIsNotTakenForEtcds(t *testing.T) {
	r := Judge(Facts{Running: true, ClusterVersion: "3.5.0", Members: []Member{{Pando: true}, {Version: "3.3.25"}}})
	if r.ClusterVersion != "" || len(r.Differences) > 0 {
		t.Errorf("%+v", r)
	}
}

func TestStoppedMoveNeedsNoReachOfTheOtherMembers(t *testing.T) {
	far := Member{Name: "far", Unreached: errors.New("no route")}
	r := Judge(Facts{Running: true, ClusterVersion: "3.6.0", Members: []Member{{Name: "m", Version: "3.6.4"}, far, far}})
	if r.Move != Stopped || len(r.Obstacles) != 0 || len(r.Unchecked) != 2 {
		t.Errorf("%+v", r)
	}
}
