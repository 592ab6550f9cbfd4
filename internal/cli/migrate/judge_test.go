package migrate

import (
	"strings"
	"testing"

	"pando/config"
)

func TestJudge(t *testing.T) {
	running := func(cluster string, auth bool, versions ...string) Facts {
		f := Facts{Running: true, ClusterVersion: cluster, V3Auth: auth}
		for _, v := range versions {
			f.Members = append(f.Members, Member{Name: "m", Version: v, Pando: v == "pando"})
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
	for name, c := range map[string]struct {
		facts Facts
		want  Way
		says  string
	}{
		"2.3":               {running("2.3.0", false, "2.3.8"), Live, ""},
		"3.3":               {running("3.3.0", false, "3.3.15"), Stopped, "no other version"},
		"3.4":               {running("3.4.0", false, "3.4.4", "3.4.23"), Live, ""},
		"early 3.4":         {running("3.4.0", false, "3.4.3"), Stopped, "3.4.4"},
		"early 3.5":         {running("3.5.0", false, "3.5.33", "3.5.2"), Stopped, "3.5.2"},
		"3.6":               {running("3.6.0", false, "3.6.4"), Stopped, "no other version"},
		"an upgrade":        {running("3.4.0", false, "3.4.23", "3.5.33"), Stopped, "upgrade"},
		"old rights":        {running("3.4.0", true, "3.4.23"), Stopped, "learner may join"},
		"new rights":        {running("3.5.0", true, "3.5.30"), Live, ""},
		"a silent member":   {running("3.5.0", false, "3.5.33", ""), Live, "replace it first"},
		"silent in 2.3":     {running("2.3.0", false, "2.3.8", "2.3.8", ""), Live, "replace it first"},
		"silent, and early": {running("3.5.0", false, "3.5.2", ""), Stopped, "3.5.2"},
		"silent, and begun": {running("3.5.0", false, "3.5.33", "pando", ""), Begun, "replace it first"},
		"2.3's directory":   {Facts{ClusterVersion: "2.3.0", Members: []Member{{Name: "m"}}}, Live, ""},
		"begun":             {running("3.4.0", false, "3.4.23", "pando"), Begun, ""},
		"a directory":       {Facts{ClusterVersion: "3.4.0", V3Auth: true}, Live, "3.4.44"},
		"damage":            {Facts{Obstacles: []string{"the log is damaged"}}, Impossible, "damaged"},
		"lease checkpoints": {configured("--experimental-enable-lease-checkpoint"), Stopped, "checkpoints"},
		"v2 in v3":          {configured("--experimental-enable-v2v3=/v2"), Impossible, "v2v3"},
	} {
		r := Judge(c.facts)
		if reasons := strings.Join(r.Reasons, "\n"); r.Move != c.want || !strings.Contains(reasons, c.says) || c.says == "" && reasons != "" || r.Next == "" {
			t.Errorf("%s: %+v", name, r)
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
