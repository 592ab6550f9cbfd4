package dbfile

import (
	"bytes"
	"encoding/binary"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"unsafe"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
)

var largeKey, afterLargeKey = []byte("large"), []byte("larger")

func (g *rig) must(err error) {
	if err != nil {
		g.t.Fatal(err)
	}
}

// makeCycle has the root page of the keys name itself as its first child.
func (g *rig) makeCycle() {
	image := g.Snapshot()
	defer image.Close()
	root := uint64(TxOf(image).Bucket(schema.Key.Name()).Root())
	file, err := os.OpenFile(g.config.Path, os.O_WRONLY, 0)
	g.must(err)
	defer file.Close()
	const firstChild = 24
	_, err = file.WriteAt(binary.NativeEndian.AppendUint64(nil, root), int64(root)*int64(os.Getpagesize())+firstChild)
	g.must(err)
}

func (g *rig) readLarge(end []byte) []byte {
	_, values := g.ConcurrentReadTx().UnsafeRange(schema.Key, largeKey, end, 0)
	return values[0]
}

// failPage makes a page in the middle of the large value fault, as a bad sector does.
func (g *rig) failPage() {
	value, size := g.readLarge(afterLargeKey), os.Getpagesize()
	at := 2*size - int(uintptr(unsafe.Pointer(&value[0]))%uintptr(size))
	g.must(syscall.Mprotect(value[at:at+size], syscall.PROT_NONE))
}

func TestDamageEndsWithAMessage(t *testing.T) {
	const child, cycle, fault = "PANDO_TEST_DAMAGED_FILE", "point to each other", "cannot be read"
	for name, c := range map[string]struct {
		want string
		meet func(*rig)
	}{
		"cycle on the stack": {cycle, func(g *rig) {
			g.makeCycle()
			g.ConcurrentReadTx().UnsafeRange(schema.Key, []byte("0"), nil, 0)
		}},
		"cycle on the heap": {cycle, func(g *rig) {
			g.makeCycle()
			_, _ = g.Hash(nil)
		}},
		"fault before a scan": {fault, func(g *rig) {
			g.failPage()
			g.readLarge(afterLargeKey)
		}},
		"fault after a scan": {fault, func(g *rig) {
			g.Guarded(func(backend.Backend) {
				value := g.readLarge(afterLargeKey)
				g.failPage()
				touch(value)
			})
		}},
		"fault after a lookup": {fault, func(g *rig) {
			value := g.readLarge(nil)
			g.failPage()
			touch(value)
			g.readLarge(nil)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if os.Getenv(child) != "" {
				g := newRig(t)
				g.config.Logger = zap.NewExample()
				g.locked(func(tx backend.BatchTx) { tx.UnsafePut(schema.Key, largeKey, make([]byte, 1<<20)) })
				g.ForceCommit()
				c.meet(g)
				os.Exit(3) // Close would wait for the readers
			}
			cmd := exec.Command(os.Args[0], "-test.run", t.Name())
			cmd.Env = append(os.Environ(), child+"=1", "TMPDIR="+t.TempDir())
			out, err := cmd.CombinedOutput()
			if cmd.ProcessState.ExitCode() != 1 || !bytes.Contains(out, []byte(c.want)) {
				t.Fatalf("%v: %.1000s", err, out)
			}
			t.Logf("it took %d MiB", cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10)
		})
	}
}
