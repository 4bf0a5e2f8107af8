package wordcheck

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// A ui shows the run: a progress line on the terminal, and a line for each event. With -json the story goes
// to standard error, so that standard output holds nothing but the line of JSON.
type ui struct {
	mu      sync.Mutex
	out     io.Writer
	total   int64 // bytes to read; 0 unless the progress line is shown
	resumed bool
	wait    *askback.Problem // told, and not over
}

func newUI(s *settings, plan *topology.Plan, files int, bytes int64) *ui {
	u := &ui{out: os.Stdout}
	if s.json {
		u.out = os.Stderr
	}
	where := "embedded NATS"
	if s.server != "" {
		where = "NATS at " + natscheck.Redact(s.server)
	}
	u.line("askback", "%s · %s: %d operators, %d tasks, %d channels · %s", where, plan.Name, len(plan.Operators), len(plan.Tasks), len(plan.Channels), s.strategy)
	u.line("reading", "%s files, %s MB", numeral.Grouped(files), numeral.Grouped(bytes/1e6))
	if term.IsTerminal(int(os.Stderr.Fd())) {
		u.total = bytes
	}
	return u
}

// line prints one line of the story.
func (u *ui) line(what, format string, args ...any) {
	u.showProgress("")
	fmt.Fprintf(u.out, "%-9s %s\n", what, fmt.Sprintf(format, args...))
}

func (u *ui) progress(p askback.Progress) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.resumed && p.Total > 0 && slices.ContainsFunc(p.Tasks, func(t askback.TaskInfo) bool { return t.Total > 0 && t.Resumed }) {
		u.resumed = true
		u.line("resumed", "%d %% were read by an earlier run (%s of %s MB); going on from there", p.Resumed*100/p.Total, numeral.Grouped(p.Resumed/1e6), numeral.Grouped(p.Total/1e6))
	}
	u.waiting(&p)
	if u.total > 0 {
		u.showProgress(fmt.Sprintf("counting  %d %%", min(p.Done, u.total)*100/u.total))
	}
}

// showProgress overwrites the progress line, and leaves the cursor at its start.
func (u *ui) showProgress(text string) {
	if u.total > 0 {
		fmt.Fprintf(os.Stderr, "\r%-15s\r", text)
	}
}

// waiting prints the first problem that keeps a task from its work, and when all are over. Tasks share the store of their logs, so
// a log that takes nothing is told once for all of them, also if the reason changes on the way back.
func (u *ui) waiting(p *askback.Progress) {
	var now *askback.Problem
	for _, x := range p.Problems() {
		if time.Since(x.Since) >= 2*time.Second {
			now = &x
			break
		}
	}
	told := u.wait
	switch {
	case now == nil && told == nil:
		return
	case now == nil:
		u.line("goes on", "after %.0f s", time.Since(told.Since).Seconds())
	case told != nil && now.Kind == told.Kind && (now.Kind == askback.ProblemLog || now.Task == told.Task):
		return // the same one
	default:
		u.line("waiting", "%s", now.Text)
	}
	u.wait = now
}

func (u *ui) recovery(r askback.Recovery) {
	u.mu.Lock()
	defer u.mu.Unlock()
	asked := "asked for nothing"
	if !r.Asked.Empty() {
		asked = "asked " + r.Asked.Summary()
	}
	sign := "="
	if r.Missed != r.Replayed {
		sign = "≠"
	}
	what, cause := "killed", ""
	switch {
	case r.RolledBack:
		what = "back"
	case !errors.Is(r.Cause, executor.ErrKilled):
		text, _, _ := strings.Cut(fmt.Sprint(r.Cause), "\n") // without the stack of a panic
		what, cause = "restored", " · after: "+text
	}
	u.line(what, "%v (%s incarnation)%s · restored in %d ms, caught up in %d ms · %s · missed %s %s replayed %s · reprocessed %s",
		r.Alias, ordinal(int(r.Incarnation)), cause, (r.Start + r.Load).Milliseconds(), r.Took.Milliseconds(), asked,
		numeral.Grouped(r.Missed), sign, numeral.Grouped(r.Replayed), numeral.Grouped(r.Reprocessed))
}

func (u *ui) event(e askback.Event) {
	u.mu.Lock()
	defer u.mu.Unlock()
	what := "transport"
	switch e.Kind {
	case askback.StoreFailed, askback.StoreBack:
		what = "log"
	}
	u.line(what, "%v", e)
}

func (u *ui) finish() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.showProgress("")
	u.total = 0
}

// result prints the most frequent words and the verdict.
func (u *ui) result(o *Outcome, counts map[string]int64) {
	var top strings.Builder
	for i, w := range mostFrequent(counts, 20) {
		if i%5 == 0 && i > 0 {
			top.WriteString("\n          ")
		}
		fmt.Fprintf(&top, "%-14s %9s   ", short(string(w.Key)), numeral.Grouped(w.Value))
	}
	u.line("top 20", "%s", strings.TrimRight(top.String(), " "))
	if o.Resumed {
		u.line("counted", "%s words, with those of earlier runs; this one took %.2f s", numeral.Grouped(o.Words), o.Seconds)
	} else {
		u.line("counted", "%s words in %.2f s · %.1f M words/s", numeral.Grouped(o.Words), o.Seconds, o.WordsPerSecond/1e6)
	}
	story := fmt.Sprintf("%s words, %s distinct · %d kills, %d recoveries", numeral.Grouped(o.Words), numeral.Grouped(o.Distinct), o.Kills, o.Recoveries)
	switch {
	case o.Lost == nil:
		u.line("unchecked", "%s", story)
	case o.wrong():
		u.line("WRONG", "%s · lost %s · duplicated %s", story, numeral.Grouped(*o.Lost), numeral.Grouped(*o.Duplicated))
	default:
		verdict := "right" // this time: the strategy promises less
		if o.Strategy.Guarantee() == strategy.ExactlyOnce {
			verdict = "exactly once"
		}
		u.line(verdict, "%s · lost 0 · duplicated 0", story)
	}
}
