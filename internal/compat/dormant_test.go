package compat

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
)

// A job of format 8 goes back to its first program, by what it has remembered and kept dormant.
func TestRollbackFormat8(t *testing.T) {
	t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(8, "dormant-backtrack")))))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	s := must.Get(scenario.Named("dormant-backtrack"))
	e := &scenario.Env{Size: scenario.Size, Read: func(string, int64) {}}
	now := make(chan struct{})
	close(now)
	must.Get(askback.Run(ctx, s.Build(e), append(s.Options(e), askback.WithDrain(now, 0))...))
	// The sink has written no line yet, and a fixture does not keep its other traces.
	options := append(s.Options(e), askback.WithWriteAgain("out"))
	report := must.Get(askback.Run(ctx, scenario.FirstOfDormant(e), options...))
	for _, want := range []string{"counts warning", "sums renamed from totals", "sums dormant field Last"} {
		if !strings.Contains(fmt.Sprint(report.Changes), want) {
			t.Errorf("the changes lack %q: %v", want, report.Changes)
		}
	}
	compareResult(t, s, e)
}
