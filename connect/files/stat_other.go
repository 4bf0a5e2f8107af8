//go:build !linux

package files

func statFile(path string) (fileStat, error) { return statPortably(path) }

func writable(string) error { return nil }

func sendsEvents(string) bool { return false }

func beingWritten(fence, string) (is, known bool) { return false, false }
