package guest

import (
	"log"
	"log/slog"
	"strings"
	"testing"
)

func TestWhoHears(t *testing.T) {
	var a, b, process strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&process)
	heard := func(text string, want [3]int) {
		t.Helper()
		var got [3]int
		for i, lines := range []*strings.Builder{&a, &b, &process} {
			got[i] = strings.Count(lines.String(), text)
		}
		if got != want {
			t.Errorf("%q is %v times in the two logs and the default one, want %v", text, got, want)
		}
	}
	first := Enter(t.Context(), slog.New(slog.NewTextHandler(&a, nil)))
	second := Enter(t.Context(), slog.New(slog.NewTextHandler(&b, nil)))
	Of(first).Warn("of one run")
	heard("of one run", [3]int{1, 0, 0})
	Of(second).Warn("of another run")
	heard("of another run", [3]int{0, 1, 0})
	Of(t.Context()).Warn("outside of runs")
	heard("outside of runs", [3]int{0, 0, 1})
	Of(Enter(t.Context(), nil)).Warn("without a logger")
	heard("without a logger", [3]int{0, 0, 1})
}
