package eventhistory

// Resume accepts watches again after Stop.
func (h *Hub) Resume() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped = false
}
