//go:build !linux

package files

func statFile(path string) (fileStat, error) { return statPortably(path) }

func sendsEvents(string) bool { return false }
