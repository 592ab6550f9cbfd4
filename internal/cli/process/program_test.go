package process

import (
	"slices"
	"testing"
)

// TestUnchangedMappings: only what can be read from the program's file again is given up.
func TestUnchangedMappings(t *testing.T) {
	const smaps = `1000-2000 r-xp 00000000 fe:00 7 /bin/my pando (deleted)
Anonymous:  0 kB
Swap:       0 kB
VmFlags: rd ex mr mw me
2000-3000 r--p 00001000 fe:00 7 /bin/my pando (deleted)
Anonymous:  0 kB
3000-4000 r--p 00002000 fe:00 7 /bin/my pando (deleted)
Anonymous:  4 kB
4000-5000 r--p 00003000 fe:00 7 /bin/my pando (deleted)
Anonymous:  0 kB
Swap:       4 kB
5000-6000 rw-p 00004000 fe:00 7 /bin/my pando (deleted)
Anonymous:  0 kB
6000-7000 r--s 00000000 fe:00 8 /data/member/snap/db
Anonymous:  0 kB
7000-8000 r-xp 00000000 00:00 0
Anonymous:  0 kB
`
	want := []mapping{{0x1000, 0x2000, "fe:00 7", true}, {0x2000, 0x3000, "fe:00 7", true}}
	if got := unchangedMappings(smaps, 0x1800); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := unchangedMappings(smaps, 0x7800); got != nil {
		t.Errorf("of a program that was unpacked into memory: %v", got)
	}
}
