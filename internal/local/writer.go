package local

import "strings"

// EnvironmentMark separates a program's name in a log's label from the digest of its environment.
// Only a run with --keep-program has that digest.
const EnvironmentMark = "+"

// otherProgram reports whether two labels certainly name different programs.
func otherProgram(a, b string) bool {
	programA, environmentA, _ := strings.Cut(a, EnvironmentMark)
	programB, environmentB, _ := strings.Cut(b, EnvironmentMark)
	differ := func(x, y string) bool { return x != "" && y != "" && x != y }
	return differ(programA, programB) || differ(environmentA, environmentB)
}
