package v3db

import (
	"testing"

	"pando/internal/host"
)

func TestTheScarcestResourceDecidesWhatIsSmall(t *testing.T) {
	for name, mib := range map[string]struct{ quota, free, memory, want int64 }{
		"defaults":      {2048, 9000, 9000, 32},
		"no quota":      {0, 9000, 9000, 32},
		"small quota":   {16, 9000, 9000, 2},
		"small disk":    {2048, 56, 9000, 3},
		"little memory": {2048, 9000, 32, 1},
	} {
		got := smallSize(mib.quota<<20, mib.free<<20, host.MemoryLimit(mib.memory<<20))
		if got != mib.want<<20 {
			t.Errorf("%s: %d bytes, want %d MiB", name, got, mib.want)
		}
	}
}
