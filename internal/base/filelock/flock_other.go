//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package filelock

import "os"

// Supported reports whether this system has locks that end with their process. Without them every
// Try succeeds.
const Supported = false

func lock(*os.File, error) error { return nil }

func unlock(*os.File) error { return nil }
