//go:build !linux

package capacity

// FreeDisk is known on Linux only.
func FreeDisk(string) (bytes int64, known bool) { return 0, false }
