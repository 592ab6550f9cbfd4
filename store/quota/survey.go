package quota

import (
	"fmt"
	"slices"
	"time"

	"pando/store"
)

// survey is how the weight is spread over the top-level directories. The files directly in / count as
// one directory, whose name is "".
type survey struct {
	used    int64
	at      time.Time
	loose   int64       // the weight of those files
	small   int64       // that of all small directories together
	largest []directory // a few, the largest first
}

type directory struct {
	name   string
	weight int64
}

func (d directory) String() string { return fmt.Sprintf("%.100q: %d bytes", "/"+d.name, d.weight) }

// of brings the survey up to date. A flood of refusals changes no weight, and costs one survey a second.
func (s *survey) of(v *store.View) *survey {
	if s.used == Used(v) && time.Since(s.at) < time.Second {
		return s
	}
	*s = survey{used: Used(v), at: time.Now()}
	for n := range keysOf(v).Children() {
		if n.Dir() {
			s.add(directory{n.Name(), n.Weight()})
		} else {
			s.loose += n.Weight()
		}
	}
	if s.loose > 0 {
		s.add(directory{"", s.loose})
	}
	return s
}

func (s *survey) add(d directory) {
	const named = 5
	if d.weight < smallDirectory {
		s.small += d.weight
	}
	at := len(s.largest)
	for at > 0 && s.largest[at-1].weight < d.weight {
		at--
	}
	if at < named {
		s.largest = slices.Insert(s.largest[:min(len(s.largest), named-1)], at, d)
	}
}
