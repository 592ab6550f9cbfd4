package measure

import (
	"fmt"
	"testing"

	"github.com/coreos/go-semver/semver"
)

func TestWhoIsMeasured(t *testing.T) {
	var all []Subject
	for _, version := range []string{"0.0.0", "3.4.23", "3.7.1", "2.3.8", "3.5.33"} { // the first is Pando
		all = append(all, Subject{etcd: *semver.New(version)})
	}
	for v3, want := range map[bool]string{false: "[0.0.0 3.4.23 2.3.8 3.5.33]", true: "[0.0.0 3.4.23 3.7.1 3.5.33]"} {
		var got []semver.Version
		for _, s := range serving(all, v3) {
			got = append(got, s.etcd)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("v3 %t: %v, want %s", v3, got, want)
		}
	}
}
