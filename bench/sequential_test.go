package bench

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/tools/words"
)

// A plain loop does all the work of its inputs, and reports it as a strategy does.
func TestSequential(t *testing.T) {
	suite.System(t)
	for _, w := range Workloads {
		s := short(w.Name, Sequential)
		s.Rate = 0
		if w.loop == nil {
			if err := s.Check(); err == nil || !strings.Contains(err.Error(), "relay, wordcount and keyed") {
				t.Errorf("%s has no loop: %v", w.Name, err)
			}
			continue
		}
		t.Run(w.Name, func(t *testing.T) {
			run, err := w.loop(s)
			if err != nil {
				t.Fatal(err)
			}
			const n = 3000
			want := int64(n)
			if w.Name == "wordcount" {
				text, err := GoSource(s.TextLimit)
				if err != nil {
					t.Fatal(err)
				}
				want = 0
				for i := range n {
					for range words.Of(text.Line(i % text.Len())) {
						want++
					}
				}
			}
			if got := run(0, 1000) + run(1000, n); got != want {
				t.Errorf("%d results of %d inputs, want %d", got, n, want)
			}
			told, e := measured(t, s)
			if i := slices.IndexFunc(told, func(m message) bool { return m.Steady != nil }); i < 0 || e.Elapsed < s.Duration {
				t.Errorf("%+v", told)
			} else if st := told[i].Steady; st.Results <= 0 || st.Seconds < s.Duration.Seconds()/2 || st.CPU <= 0 {
				t.Errorf("steady: %+v", st)
			}
		})
	}
}

// The program by hand counts each word once, and reports it as a strategy does.
func TestByHand(t *testing.T) {
	suite.System(t)
	s := short("wordcount", ByHand)
	text, err := GoSource(s.TextLimit)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	run, err := wordsByHand(ctx, s)
	if err != nil {
		t.Fatal(err)
	}
	lines := int64(text.Len())
	got := run(0, lines/2) + run(lines/2, 2*lines)
	for got < 2*text.Words && ctx.Err() == nil {
		got += run(0, 0)
	}
	if got != 2*text.Words {
		t.Errorf("%d words, want %d", got, 2*text.Words)
	}
	told, _ := measured(t, s)
	if i := slices.IndexFunc(told, func(m message) bool { return m.Steady != nil }); i < 0 || told[i].Steady.Results <= 0 {
		t.Errorf("%+v", told)
	}
	s.Workload = "keyed"
	if err := s.Check(); err == nil || !strings.Contains(err.Error(), "wordcount") {
		t.Error(err)
	}
}
