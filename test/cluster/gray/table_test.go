//go:build long

package gray

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"pando/config"
	"pando/test/harness/cluster"
	"pando/test/harness/generated"
)

// sample is how long a program took to reach a goal under a fault.
type sample struct {
	fault, goal string
	program     cluster.Kind
	took        time.Duration
}

type samples struct {
	mu  sync.Mutex
	all []sample
}

// results are those of all rounds of -count.
var results samples

func (s *samples) add(one sample) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, one)
}

// table is called when all tests have ended.
func (s *samples) table() string {
	text := generated.Header("fault", "seconds until", "Pando", "etcd 3.4")
	for _, scenario := range scenarios {
		title := scenario.fault
		for _, goal := range s.goals(scenario.fault) {
			pando, etcd := s.cell(scenario.fault, goal, cluster.Pando), s.cell(scenario.fault, goal, cluster.Etcd3)
			text += generated.Row(title, goal, pando, etcd)
			title = ""
		}
	}
	var machine syscall.Sysinfo_t
	_ = syscall.Sysinfo(&machine) // it fails only for a bad address
	return text + fmt.Sprintf("\nThese times were measured with Pando %s on %s, on %d cores with a load average of %.0f.\n",
		config.Version, time.Now().Format(time.DateOnly), runtime.NumCPU(), float64(machine.Loads[2])/(1<<16))
}

func (s *samples) goals(fault string) (goals []string) {
	for _, one := range s.all {
		if one.fault == fault && !slices.Contains(goals, one.goal) {
			goals = append(goals, one.goal)
		}
	}
	return goals
}

// cell has the median and the range.
func (s *samples) cell(fault, goal string, program cluster.Kind) string {
	var times []time.Duration
	for _, one := range s.all {
		if one.fault == fault && one.goal == goal && one.program == program {
			times = append(times, one.took)
		}
	}
	if len(times) == 0 {
		return "not reached"
	}
	slices.Sort(times)
	least, median, most := seconds(times[0]), seconds(times[len(times)/2]), seconds(times[len(times)-1])
	if least == most {
		return median
	}
	return fmt.Sprintf("%s (%s–%s)", median, least, most)
}

func seconds(d time.Duration) string {
	if d >= patience {
		return fmt.Sprint("over ", patience.Seconds())
	}
	return fmt.Sprintf("%.1f", d.Seconds())
}
