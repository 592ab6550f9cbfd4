//go:build !linux

package record

import "errors"

// ThisMachine fails, because the published benchmarks run only on Linux.
func ThisMachine(dir string) (Machine, error) {
	return Machine{}, errors.New("the benchmarks need Linux")
}
