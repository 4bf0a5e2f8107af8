package rig

import (
	"fmt"
	"os"
	"strings"
)

// Field returns what follows a name and its colon, if any, in the first line of a file that begins
// with it. It returns "" if there is no such file or line.
func Field(file, name string) string {
	data, _ := os.ReadFile(file)
	for line := range strings.Lines(string(data)) {
		if rest, found := strings.CutPrefix(line, name); found {
			return strings.Trim(rest, ": \t\n")
		}
	}
	return ""
}

// Number returns the number with which a Field begins, or 0.
func Number(file, name string) (n int64) {
	_, _ = fmt.Sscan(Field(file, name), &n)
	return n
}
