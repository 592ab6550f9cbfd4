package config

import (
	"strings"
	"testing"
	"time"
)

func TestCompareFlags(t *testing.T) {
	for args, want := range map[string]Compare{
		"": {true, 5 * time.Minute},
		"--experimental-initial-corrupt-check=false --experimental-corrupt-check-time=0s": {},
		"--corrupt-check-time=1h --experimental-corrupt-check-time=2h":                    {true, time.Hour},
		"--compact-hash-check-time=1s":                                                    {true, 5 * time.Minute},
		"--experimental-compact-hash-check-enabled --corrupt-check-time=0":                {true, time.Minute},
		"--feature-gates=InitialCorruptCheck=false,Other=true,CompactHashCheck=true":      {false, time.Minute},
	} {
		if got := must(t, nil, strings.Fields(args)...).Compare; got != want {
			t.Errorf("%s: %+v, not %+v", args, got, want)
		}
	}
}

// TestFeatureGatesInFile: these forms were accepted when the key was ignored.
func TestFeatureGatesInFile(t *testing.T) {
	for _, value := range []string{"A=true,InitialCorruptCheck=false", "[A=true, InitialCorruptCheck=false]"} {
		if must(t, nil, "--config-file", writeFile(t, "feature-gates: "+value)).Compare.AtStart {
			t.Errorf("%s has no effect", value)
		}
	}
}

func TestLeaseCheckpoints(t *testing.T) {
	for arg, want := range map[string]bool{
		"--experimental-enable-lease-checkpoint":         true,
		"--experimental-enable-lease-checkpoint-persist": true,
		"--experimental-enable-lease-checkpoint=false":   false,
		"--feature-gates=LeaseCheckpoint=true":           true,
		"--feature-gates=LeaseCheckpointPersist=true":    true,
		"--feature-gates=CompactHashCheck=true":          false,
	} {
		if got := must(t, nil, arg).V3.LeaseCheckpoints; got != want {
			t.Errorf("%s: %v", arg, got)
		}
	}
}
