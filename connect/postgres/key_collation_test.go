package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

type spelt struct {
	Word string
	N    int64
}

func TestRefusesKeysThatACollationEquates(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	w.exec(t, "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)")
	const loose, plain = "word text COLLATE loose PRIMARY KEY, n int", "word text NOT NULL UNIQUE, n int"
	for name, c := range map[string]struct {
		columns, index, word string
		tasks                int
		keyed, hold, fails   bool
	}{
		"an accent":         {columns: loose, word: "résumé", tasks: 2, fails: true},
		"with Hold":         {columns: loose, word: "résumé", tasks: 2, hold: true, fails: true},
		"that of an index":  {columns: plain, index: "word COLLATE loose", word: "résumé", tasks: 2, fails: true},
		"only ASCII":        {columns: loose, word: "Re+sume@example.org", tasks: 2},
		"one task":          {columns: loose, word: "résumé", tasks: 1},
		"the program's key": {columns: loose, word: "résumé", tasks: 2, keyed: true},
		"deterministic":     {columns: plain, word: "résumé", tasks: 2},
	} {
		t.Run(name, func(t *testing.T) {
			config := w.typed(t, c.columns, c.hold)
			config.Key = []string{"word"}
			if c.index != "" {
				w.exec(t, fmt.Sprintf("CREATE UNIQUE INDEX ON %s (%s)", table(config.Table), c.index))
			}
			dir := askback.WithDir(t.TempDir())
			job := func(tasks int) error {
				top := stream.New("words")
				words := stream.Map(numbers(top, 3), "spell", func(n number) spelt { return spelt{c.word, n.N} })
				if c.keyed {
					byWord := stream.KeyBy(words, func(spelt) string { return "resume" })
					stream.ToKeyed(byWord, "out", Sink[spelt](config)).Parallel(tasks)
				} else {
					stream.To(words, "out", Sink[spelt](config)).Parallel(tasks)
				}
				_, err := run(t, top, dir)
				return err
			}
			err := job(c.tasks)
			if c.fails {
				failsWith(t, err, "give the sink one task")
				err = job(1)
			}
			check(t, err)
			w.is(t, config, "SELECT n FROM %s", "2")
		})
	}
}

// A fused sink is not routed by its key. It keeps the order of the step before it, or the plan is refused.
func TestFusedSinkIsRefusedWhereOrderEnds(t *testing.T) {
	for _, rebalances := range []bool{false, true} {
		top := stream.New("words")
		in := numbers(top, 3).Parallel(1).Isolate()
		if rebalances {
			in = in.Rebalance()
		}
		words := stream.Map(in, "spell", func(n number) spelt { return spelt{"word", n.N} }).Parallel(2)
		stream.To(words, "out", Sink[spelt](Config{Open: opener(""), Table: "t", Key: []string{"word"}, Hold: true}))
		if operators := fmt.Sprint(top.Operators()); operators != "[[in] [spell out]]" {
			t.Fatalf("the operators are %s", operators)
		}
		_, err := askback.Plan(top)
		if strings.Contains(fmt.Sprint(err), "may end on a stale value") == rebalances {
			t.Errorf("with Rebalance %t: %v", rebalances, err)
		}
	}
}
