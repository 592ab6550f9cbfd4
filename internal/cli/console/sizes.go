package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	humanize "github.com/dustin/go-humanize"
)

// Size is how many bytes of names and values there are at and below a key.
type Size struct {
	Key   string
	Bytes uint64
	Keys  int
}

// MarshalJSON implements json.Marshaler.
func (sum Size) MarshalJSON() ([]byte, error) {
	return json.Marshal(WithKey(sum.Key, Object{"bytes": sum.Bytes, "keys": sum.Keys}))
}

// Add counts the bytes and keys of part as well.
func (sum *Size) Add(part Size) { sum.Bytes, sum.Keys = sum.Bytes+part.Bytes, sum.Keys+part.Keys }

// Largest sorts all in place, largest first, and returns the first top sizes. 0 stands for all.
func Largest(all []Size, top int) []Size {
	slices.SortFunc(all, func(a, b Size) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Key, b.Key))
	})
	if top > 0 && len(all) > top {
		return all[:top]
	}
	return JSONList(all)
}

// PrintSizes prints a line for each size.
func (c *Console) PrintSizes(all []Size, formatKey func(key string) string) {
	for _, one := range all {
		fmt.Fprintf(c.Out, "%10s %8d keys  %s\n", humanize.IBytes(one.Bytes), one.Keys, c.OneLine(formatKey(one.Key)))
	}
}
