package cli

import (
	"flag"
	"strings"
	"testing"
)

// A program that took such a name would lose the flag's function, as --drain is used by the chart and a kept program.
func TestOwnFlagsCannotTakeOurNames(t *testing.T) {
	new(line).ours(newFlagSet()).VisitAll(func(f *flag.Flag) {
		var got string
		p := Program{Flags: func(own *flag.FlagSet) { own.StringVar(&got, f.Name, "", "") }}
		l, err := p.parse([]string{"--" + f.Name, "mine"})
		if f.Name == "parallel" {
			if err != nil || got != "mine" || l.given[f.Name] {
				t.Errorf("a program's own --parallel gets %q, %v", got, err)
			}
			return
		}
		if err == nil || !strings.Contains(err.Error(), "declares --"+f.Name+",") {
			t.Errorf("a program's own --%s: %v", f.Name, err)
		}
	})
}
