package host

// memoryBySysctl returns 0, because Linux reports the machine's memory in /proc instead.
func memoryBySysctl() int64 { return 0 }
