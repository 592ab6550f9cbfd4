package hosts

import (
	"fmt"
	"time"

	"pando/test/harness/need"
)

// Drop drops the packets of eth0 that match, until heal is called. A match is in the language of
// nft, such as "tcp dport 2380". It happens at the router, so the sender gets no error.
func (h *Host) Drop(incoming, outgoing string) (heal func()) {
	need.Test(h.network.t, need.Program("nft"))
	router, table := h.network.router, "bridge "+h.port
	rules := "type filter hook forward priority 0; "
	for direction, match := range map[string]string{"oifname": incoming, "iifname": outgoing} {
		if match != "" {
			rules += fmt.Sprintf("%s %s %s drop; ", direction, h.port, match)
		}
	}
	router.Run(fmt.Sprintf("echo 'table %s { chain faults { %s}; }' | nft -f -", table, rules))
	return func() { router.Run("nft delete table " + table) }
}

// Narrow limits eth0 to a rate such as "4mbit" in each direction, until heal is called.
func (h *Host) Narrow(rate string) (heal func()) {
	atBothEnds := func(verb, queue string) {
		const command = "tc qdisc %s dev %s root %s"
		h.Run(fmt.Sprintf(command, verb, "eth0", queue))
		h.network.router.Run(fmt.Sprintf(command, verb, h.port, queue))
	}
	atBothEnds("add", "tbf burst 16kb latency 200ms rate "+rate)
	return func() { atBothEnds("delete", "") }
}

// Delay holds up each packet of eth0 from now on, in both directions. Not every kernel has netem, so
// the packets go through a program between two taps.
func (h *Host) Delay(d time.Duration) {
	t, router := h.network.t, h.network.router
	need.Test(t, need.Program("vde_switch", "wirefilter"))
	near, far := h.port+"near", h.port+"far"
	// The socket needs a short path. Both programs end with their input, so that is a pipe kept open.
	router.Run(fmt.Sprintf(`ip link add name %[1]sbridge up type bridge
		ip tuntap add dev %[2]s mode tap; ip link set up master %[1]sbridge dev %[2]s
		ip tuntap add dev %[3]s mode tap; ip link set up master eth0 dev %[3]s
		[ -p /run/idle ] || { mount -t tmpfs none /run; mkfifo /run/idle; }`, h.port, near, far))
	hub := "/run/" + h.port
	router.Launch("sh", "-c", fmt.Sprintf("exec vde_switch --hub --tap %s --sock %s <>/run/idle", near, hub))
	router.Await("ls "+hub, "ctl")
	router.Launch("sh", "-c", fmt.Sprintf("exec wirefilter -v %s:tap://%s -d %d <>/run/idle", hub, far, d.Milliseconds()))
	for _, tap := range []string{near, far} {
		router.Await("bridge link show dev "+tap, "forwarding")
	}
	router.Run(fmt.Sprintf("ip link set master %[1]sbridge dev %[1]s", h.port))
}

// ResetConnections aborts the host's TCP connections to and from a port.
func (h *Host) ResetConnections(port int) {
	h.Run(fmt.Sprintf("ss --kill --tcp state established '( sport = :%[1]d or dport = :%[1]d )'", port))
}

// Sent is how many bytes eth0 has sent.
func (h *Host) Sent() int { return h.traffic("$10") }

// Received is how many bytes eth0 has received.
func (h *Host) Received() int { return h.traffic("$2") }

func (h *Host) traffic(column string) (bytes int) {
	if _, err := fmt.Sscan(h.Run("awk '/eth0:/ { print "+column+" }' /proc/net/dev"), &bytes); err != nil {
		h.network.t.Fatal(err)
	}
	return bytes
}
