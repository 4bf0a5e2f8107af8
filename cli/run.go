package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/stored"
)

// errInterrupted is why a run ended that the user ended.
var errInterrupted = errors.New("interrupted")

// run runs the topology here.
func (p *Program) run(ctx context.Context, l *line, out, complaints io.Writer) error {
	if l.seed == 0 {
		l.seed = uint64(time.Now().UnixNano())
	}
	capacity.Follow()
	l.asKept()
	serving := new(servers)
	defer serving.close()
	probed, err := l.service.serveProbes(serving) // before Build, which may take long
	if err != nil {
		return err
	}
	var watched askback.Option
	if l.http != "" {
		health, err := serveHealth(l.http, serving, complaints)
		if err != nil {
			return err
		}
		watched = askback.WithHealth(health)
	}
	err = p.runServed(ctx, l, serving, watched, probed, out, complaints)
	p.stayUp(ctx, l, serving, complaints, err)
	return err
}

// runServed builds the topology and runs it. Watched and probed connect it to the servers, and may be nil.
func (p *Program) runServed(
	ctx context.Context, l *line, serving *servers, watched, probed askback.Option, out, complaints io.Writer,
) error {
	s := &story{out: out, err: complaints, dryRun: l.state.dryRun}
	if l.json {
		s.out = complaints
	}
	keeper := l.newKeeper(s)
	t, options, err := p.buildToRun(l, s)
	if err != nil {
		return err
	}
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	all := []askback.Option{askback.OnProgress(s.progress), askback.OnRecovery(s.recovery), askback.OnEvent(s.event), watched}
	all = append(all, local.Option[askback.Option](func(c *local.Config) { c.Flags = true }))
	if l.service.stayUp > 0 {
		all = append(all, local.Option[askback.Option](func(c *local.Config) { c.Postmortem = &serving.postmortem }))
	}
	all = append(append(all, options...), probed, l.giveUpAtOutage(giveUp))
	stop, err := l.stopOf(ctx, t, all)
	if err != nil {
		return err
	}
	serving.topology = t.Name()
	built := inject.Option[askback.Option](func(f *inject.Faults) {
		f.Arguments = l.built
		f.TooEarly = s.killedTooEarly
	})
	ended, told := make(chan struct{}), make(chan struct{})
	go func() { defer close(told); s.stopping(ctx, stop.drains && !l.drain, ended) }()
	report, err := keeper.run(ctx, func(keeps askback.Option) (*askback.Report, error) {
		return askback.Run(stop.ctx, t, append(all, stop.option, built, keeps)...)
	})
	close(ended)
	<-told
	s.wipe()
	if err != nil && errors.Is(context.Cause(ctx), errGaveUp) {
		return context.Cause(ctx)
	}
	if err == nil && local.Configured(all).DryRun {
		s.line("dry run", "the state is as it was; --restore does the above")
		return nil
	}
	interrupted := err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled)
	drained := err == nil && report.Drained
	if err == nil && !drained && p.Done != nil {
		err = p.Done(report)
	}
	if report != nil && l.json {
		err = errors.Join(err, json.NewEncoder(terminal.JSON(out)).Encode(resultOf(t.Name(), report, l.seed, err)))
	}
	if interrupted && report != nil {
		s.eventTime(report)
	}
	stuck, _ := errors.AsType[*askback.StuckError](err)
	switch {
	case drained && err == nil, errors.Is(err, askback.ErrNotDrained):
		return l.ended(s, t.Name(), report, err)
	case interrupted && stuck != nil:
		return fmt.Errorf("%w; %w", errInterrupted, stuck)
	case interrupted && stop.keeps:
		return fmt.Errorf("%w; run the same command again to go on from here", errInterrupted)
	case interrupted:
		return errInterrupted
	case err != nil:
		onProbation := report != nil && s.moves && !report.Moved
		return l.advise(err, stop.keeps && !onProbation)
	}
	s.summary(t.Name(), report)
	return nil
}

// A result is what --json prints.
type result struct {
	Topology   string           `json:"topology"`
	Plan       string           `json:"plan"`   // version, hexadecimal
	Format     int              `json:"format"` // of stored data
	Strategy   string           `json:"strategy"`
	Seconds    float64          `json:"seconds"`
	Resumed    bool             `json:"resumed"`
	Drained    bool             `json:"drained"` // the run ended by a drain, before the end of its input
	Moved      bool             `json:"moved"`   // the state has, from a savepoint or another plan
	Changes    []askback.Change `json:"changes,omitempty"`
	Kills      int              `json:"kills"`
	Seed       uint64           `json:"seed"`
	Recoveries int              `json:"recoveries"`
	Operators  []operatorResult `json:"operators"`
	EventTime  []eventTime      `json:"event_time,omitempty"` // by operator; left out: no step assigns event time
	Error      string           `json:"error,omitempty"`
	LostOnWay  uint64           `json:"lost_messages"` // sent again, unless the strategy promises less
	Reconnects uint64           `json:"reconnects"`
	counts
}

// counts are the figures of one operator, or of all.
type counts struct {
	Consumed    uint64 `json:"consumed"`
	Emitted     uint64 `json:"emitted"`
	Missed      uint64 `json:"missed"`
	Replayed    uint64 `json:"replayed"`
	Lost        uint64 `json:"lost"`
	Retries     uint64 `json:"retries"`
	Dead        uint64 `json:"dead"`
	Dropped     uint64 `json:"dropped"`
	Late        uint64 `json:"late"`
	DroppedLate uint64 `json:"dropped_late"`
	Unmatched   uint64 `json:"unmatched"`
}

type operatorResult struct {
	Operator string   `json:"operator"`
	Tasks    []string `json:"tasks"`
	counts
}

func countsOf(c askback.Counts) counts {
	return counts{
		Consumed: c.Consumed, Emitted: c.Emitted, Missed: c.Missed, Replayed: c.Replayed,
		Lost: c.Lost, Retries: c.Retries, Dead: c.Dead, Dropped: c.Dropped, Late: c.Late, DroppedLate: c.DroppedLate,
		Unmatched: c.Unmatched,
	}
}

func resultOf(name string, r *askback.Report, seed uint64, err error) result {
	res := result{
		Topology: name, Plan: fmt.Sprintf("%016x", r.Plan.Version), Strategy: r.Strategy.String(), Seconds: r.Elapsed.Seconds(),
		Format: stored.Format, Resumed: r.Resumed, Drained: r.Drained, Moved: r.Moved, Changes: r.Changes, Kills: r.Kills, Seed: seed, Recoveries: len(r.Recoveries),
		LostOnWay: r.LostMessages, Reconnects: r.Reconnects, counts: countsOf(r.Totals()),
	}
	if err != nil {
		res.Error = withhold.Passwords(err.Error())
	}
	res.EventTime = eventTimes(r)
	for _, o := range r.Operators() {
		one := operatorResult{Operator: o.Operator, counts: countsOf(o.Counts)}
		for _, t := range r.Tasks {
			if t.Alias.Operator == o.Operator {
				one.Tasks = append(one.Tasks, t.Alias.String())
			}
		}
		res.Operators = append(res.Operators, one)
	}
	return res
}

// A story is what a run prints: a line for each event, and its progress on a terminal.
type story struct {
	mu       sync.Mutex
	out, err io.Writer
	dryRun   bool        // its warnings are its result
	shown    bool        // a progress line, which the next line wipes
	moves    bool        // the state does; it is told before the tasks begin
	unsaved  atomic.Bool // the drain has left no savepoint

	// Only the goroutine that reports progress uses these.
	told  bool   // that the run was resumed
	known []told // problems
}

func (s *story) line(what, format string, args ...any) { s.print(s.out, what, format, args...) }

// warn prints a warning, on standard error.
func (s *story) warn(format string, args ...any) {
	to := s.err
	if s.dryRun {
		to = s.out
	}
	s.print(to, "warning", format, args...)
}

func (s *story) print(to io.Writer, what, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !onTerminal(to) {
		text = withhold.Values(text)
	}
	s.write(to, what, printable(text))
}

// table prints a text of several lines, whose author has escaped the line breaks in its cells.
func (s *story) table(what, text string) { s.write(s.out, what, strings.Map(terminal.Rune, text)) }

func (s *story) write(to io.Writer, what, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	fmt.Fprintf(to, "%-9s %s\n", what, text)
}

func (s *story) wipe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
}

// erase removes the progress line. The caller holds mu.
func (s *story) erase() {
	if s.shown {
		s.shown = false
		fmt.Fprint(s.err, "\r\x1b[K")
	}
}

// stoppingAfter is later than the moment from which another signal ends the process: see package interrupt.
const stoppingAfter = 2 * time.Second

// stopping prints that an interrupted run is drained; of another one, why it has not ended yet, if that takes long.
func (s *story) stopping(ctx context.Context, drains bool, ended <-chan struct{}) {
	switch {
	case routine.Await(ctx, ended):
	case drains:
		s.line("draining", "the tuples under way are processed; another Ctrl-C stops at once")
	case !routine.Within(stoppingAfter, ended):
		s.line("stopping", "operators have yet to return; another Ctrl-C ends the program at once")
	}
}

func (s *story) progress(p askback.Progress) {
	s.resumed(p)
	s.problems(p)
	if !onTerminal(s.err) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	s.shown = true
	if p.Total > 0 {
		fmt.Fprintf(s.err, "%3d %%  %.0f s", p.Done*100/p.Total, p.Elapsed.Seconds())
	} else {
		fmt.Fprintf(s.err, "running  %.0f s", p.Elapsed.Seconds())
	}
}

func (s *story) recovery(r askback.Recovery) {
	cause := status.OneLine(r.Cause) // without the stack of a panic
	if r.Promoted {
		cause += " · its standby took over"
	}
	asked := cmp.Or(r.Asked.Summary(), "for nothing")
	s.line("restored", "%v (incarnation %d) in %d ms · %s · asked %s · missed %d, replayed %d · reprocessed %d",
		r.Alias, r.Incarnation, r.Took.Milliseconds(), cause, asked, r.Missed, r.Replayed, r.Reprocessed)
}

// resumed prints once that the run goes on from an earlier run's log.
func (s *story) resumed(p askback.Progress) {
	if !s.told && slices.ContainsFunc(p.Tasks, func(t askback.TaskInfo) bool { return t.Resumed }) {
		s.told = true
		s.line("resumed", "from the log of an earlier run")
	}
}

// A told problem is one that the story has told.
type told struct {
	askback.Problem
	again time.Duration // when it is told again; of Progress.Elapsed
}

// A problem is told when it has lasted for toldAfter, and again after each toldAgain.
const (
	toldAfter = 2 * time.Second
	toldAgain = time.Minute
)

// problems prints what keeps tasks from their work, and when that is over.
func (s *story) problems(p askback.Progress) {
	var now []told
	for _, x := range p.Problems() {
		t := told{x, 0}
		if i := slices.IndexFunc(s.known, t.same); i >= 0 {
			t.again = s.known[i].again
		}
		lasts := time.Since(x.Since)
		if lasts < toldAfter {
			continue
		}
		if p.Elapsed >= t.again {
			t.again = p.Elapsed + toldAgain
			if warns(&x) {
				s.warn("%s · for %.0f s", x.Text, lasts.Seconds())
			} else {
				s.line("waiting", "%s · for %.0f s", x.Text, lasts.Seconds())
			}
		}
		now = append(now, t)
	}
	for _, t := range s.known {
		stands := slices.ContainsFunc(p.Tasks, func(i askback.TaskInfo) bool {
			return i.Alias == t.Task && (i.State == askback.Failed || i.Problem != nil && !warns(i.Problem))
		})
		if !stands && !warns(&t.Problem) && !slices.ContainsFunc(now, t.same) {
			s.line("goes on", "%v after %.0f s", t.Task, time.Since(t.Since).Seconds())
		}
	}
	s.known = now
}

// warns reports whether the task of a problem still works.
func warns(p *askback.Problem) bool { return health.Kind(p.Kind).Warns() }

// same reports whether the other one is the same problem of the same task.
func (t told) same(other told) bool { return t.Task == other.Task && t.Kind == other.Kind }

func (s *story) event(e askback.Event) {
	switch e.Kind {
	case askback.StoreFailed, askback.StoreBack:
		s.line("log", "%v", e)
	case askback.StateMoves:
		s.moves = true
		s.table("state", e.Err.Error())
	case askback.Saved:
		s.line("saved", "%v", e.Err)
	case askback.NotSaved:
		if errors.Is(e.Err, lifecycle.ErrUnsaved) {
			s.unsaved.Store(true)
		}
		s.line("NOT SAVED", "%v", e.Err)
	case askback.Notice:
		if errors.Is(e.Err, local.ErrWarning) {
			s.warn("%s: %v", e.Connection, e.Err)
		} else {
			s.line("hint", "%s: %v", e.Connection, e.Err)
		}
	case askback.Undrained:
		s.line("log", "%v: %v", e.Kind, e.Err)
	default:
		s.line("transport", "%v", e)
	}
}

// summary prints how the run went, and last the tuples that it lost, and those that came late.
func (s *story) summary(name string, r *askback.Report) {
	total := r.Totals()
	if r.Resumed && total.Consumed+total.Emitted == 0 {
		s.line("complete", "%s was resumed, and no tuple was left; to run it again, begin anew in another directory", name)
	} else {
		s.line("complete", "%s in %.2f s · %d tasks killed, %d recoveries · missed %d, replayed %d",
			name, r.Elapsed.Seconds(), r.Kills, len(r.Recoveries), total.Missed, total.Replayed)
	}
	s.lost(r)
}

// lost prints the tuples that a run lost, those that found no row, and those that came late.
func (s *story) lost(r *askback.Report) {
	total := r.Totals()
	if text := losses(r); text != "" {
		what := "LOST"
		if total.Lost+total.Dropped == 0 {
			what = "dead"
		}
		s.line(what, "%s", text)
	}
	if total.Unmatched > 0 {
		s.line("join", "%d found no row (%s)", total.Unmatched, byOperator(r, func(c askback.Counts) uint64 { return c.Unmatched }))
	}
	s.eventTime(r)
}

// losses describes the tuples that a run lost, by operator; "" if it lost none.
func losses(r *askback.Report) string {
	var all []string
	for _, kind := range []struct {
		text string
		of   func(askback.Counts) uint64
	}{
		{"dropped by the operator", func(c askback.Counts) uint64 { return c.Dropped }},
		{"sent to dead letters", func(c askback.Counts) uint64 { return c.Dead }},
		{fmt.Sprintf("given up by the strategy %v", r.Strategy), func(c askback.Counts) uint64 { return c.Lost }},
	} {
		total := kind.of(r.Totals())
		if total == 0 {
			continue
		}
		tuples := "tuples"
		if total == 1 {
			tuples = "tuple"
		}
		all = append(all, fmt.Sprintf("%d %s %s (%s)", total, tuples, kind.text, byOperator(r, kind.of)))
	}
	return strings.Join(all, " · ")
}

// byOperator lists a count of each operator that has any.
func byOperator(r *askback.Report, count func(askback.Counts) uint64) string {
	var where []string
	for _, o := range r.Operators() {
		if n := count(o.Counts); n > 0 {
			where = append(where, fmt.Sprintf("%s %d", o.Operator, n))
		}
	}
	return strings.Join(where, ", ")
}
