//go:build !linux

package capacity

// Data returns 0: only Linux counts Go's heap towards the resource limit of data.
func Data() int64 { return 0 }
