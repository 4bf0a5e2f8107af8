package house

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// Go compiles all methods of each generic type that a package can reach, also through the private
// fields of an imported type. That decides how long users and our tests wait for a build.
func TestFewInstantiations(t *testing.T) {
	suite.System(t)
	t.Chdir(root)
	instantiated := regexp.MustCompile(`(?m)^ *[0-9a-f]+ T .*\[`)
	for program, most := range map[string]int{"./examples/first": 945, "./examples/orders": 1740} {
		all := list(t, program)
		// "go tool nm" would ignore GOFLAGS, and so build the standard library once more.
		symbols := must.Get(exec.CommandContext(t.Context(), "go", "run", "cmd/nm", all[len(all)-1].export).Output())
		if n := len(instantiated.FindAll(symbols, -1)); n == 0 || n > most {
			t.Errorf("%s compiles %d generic functions, want 1 to %d: "+
				"give the new ones an untyped core (docs/design/code.md)", program, n, most)
		}
	}
}
