package filesink

import "syscall"

func setAttr(path, name, value string) error { return syscall.Setxattr(path, name, []byte(value), 0) }

// getAttr returns "" if there is none.
func getAttr(path, name string) string {
	value := make([]byte, 512) // the longest name of a file, and a run
	n, err := syscall.Getxattr(path, name, value)
	if err != nil {
		return ""
	}
	return string(value[:n])
}

func removeAttr(path, name string) { _ = syscall.Removexattr(path, name) }
