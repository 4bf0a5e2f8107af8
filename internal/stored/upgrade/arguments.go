package upgrade

import "strings"

// Arguments reads the command line that format 7 stored beside a kept program: each argument ends with a zero byte.
// It reports whether the text is whole.
func Arguments(text []byte) (args []string, whole bool) {
	joined, whole := strings.CutSuffix(string(text), "\x00")
	return strings.Split(joined, "\x00"), whole
}
