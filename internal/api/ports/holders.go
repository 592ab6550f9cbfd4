package ports

import (
	"fmt"
	"net"
	"net/netip"
	"sync"

	"go.uber.org/zap"
)

// holders counts a port's admitted connections by their remote address. The port's limit bounds the map.
type holders struct {
	mu   sync.Mutex
	open map[netip.Addr]int // Unix sockets share the zero address
}

func newHolders() *holders { return &holders{open: map[netip.Addr]int{}} }

// add counts a connection that opens (1) or closes (-1).
func (h *holders) add(c net.Conn, change int) {
	remote, _ := c.RemoteAddr().(*net.TCPAddr)
	address := remote.AddrPort().Addr().Unmap()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open[address] += change
	if h.open[address] == 0 {
		delete(h.open, address)
	}
}

// largest returns a log field that names the address with the most connections.
func (h *holders) largest() zap.Field {
	h.mu.Lock()
	defer h.mu.Unlock()
	name, most := "nobody", 0
	for address, n := range h.open {
		switch {
		case n <= most:
		case address.IsValid():
			name, most = address.String(), n
		default:
			name, most = "Unix sockets", n
		}
	}
	return zap.String("most held by", fmt.Sprintf("%s (%d)", name, most))
}
