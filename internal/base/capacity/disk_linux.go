package capacity

import "golang.org/x/sys/unix"

// FreeDisk returns how many more bytes the file system of a directory takes, if that is known.
func FreeDisk(dir string) (bytes int64, known bool) {
	var s unix.Statfs_t
	err := unix.Statfs(dir, &s)
	return int64(s.Bavail) * int64(s.Bsize), err == nil && s.Blocks > 0
}
