package recoverytest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/storytest"
	"github.com/askback/askback/msgid"
)

// Stories are the scripts in a strategy's testdata, and how its worlds are made. README.md explains the language.
type Stories struct {
	Factory recovery.Factory
	Base    *recovery.Base // of a strategy that rolls back all tasks together
	// Determinants describes a record of determinants, and Signal a signal that the usual description does not suffice
	// for: "" if it does. Snapshot describes what a story shows of the machine's part of a snapshot; "": no more than its positions. Nil is
	// allowed for all.
	Determinants func(record []byte) string
	Snapshot     func(part []byte) string
	Signal       func(sig *channel.Signal, of msgid.Channel) string
}

// Run runs each story of testdata as a subtest. A line that begins with a tab shows an action of a task upon the command
// above it, and is compared to the letter. After a deliberate change run the test with -update and read the difference:
// commit only what you can explain.
func (s Stories) Run(t *testing.T) {
	storytest.Run(t, func(t *testing.T) storytest.Site { return s.site(t) })
}

// ShowBugs demands that a story differs for each bug of a strategy that is planted: a rule that can be broken without a
// difference in any story is not shown by any.
func ShowBugs(t *testing.T, s Stories, bugs []recovery.Bug) {
	files, strategy := storytest.Files(t), s.Factory
	for _, bug := range bugs {
		s.Factory = recovery.Planted(strategy, bug)
		var noticed []string
		for _, file := range files {
			if text := read(file); !s.same(text) {
				noticed = append(noticed, strings.TrimSuffix(filepath.Base(file), ".txt"))
			}
		}
		if len(noticed) == 0 {
			t.Errorf("bug %s makes no difference in any story", bug)
		} else {
			t.Logf("%s makes a difference in %s", bug, strings.Join(noticed, ", "))
		}
	}
}

// ShowRules demands that each rule that the file doc defines is named in a comment where it is kept, in the files
// that match the patterns, and by a story.
func ShowRules(t *testing.T, doc string, patterns ...string) {
	var code, stories strings.Builder
	for _, pattern := range append(patterns, "*.go") {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: no files, %v", pattern, err)
		}
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") && filepath.Base(file) != "bugs.go" && file != "doc.go" {
				code.WriteString(read(file))
			}
		}
	}
	for _, file := range storytest.Files(t) {
		stories.WriteString(read(file))
	}
	rules := regexp.MustCompile(`(?m)^//   - ([A-Z]\d): `).FindAllStringSubmatch(read(doc), -1)
	if len(rules) == 0 {
		t.Fatalf("%s defines no rules", doc)
	}
	for _, m := range rules {
		name := regexp.MustCompile(`\b` + m[1] + `\b`)
		if !name.MatchString(code.String()) {
			t.Errorf("no comment names the code that keeps rule %s", m[1])
		}
		if !name.MatchString(stories.String()) {
			t.Errorf("no story shows rule %s", m[1])
		}
	}
}

func read(file string) string { return string(must.Get(os.ReadFile(file))) }

// same reports whether a story's expectations hold, and the actions of its tasks are those of its text.
func (s Stories) same(text string) (same bool) {
	var story sync.WaitGroup // a failure ends its goroutine
	story.Go(func() { same = storytest.Play(quiet{}, s.site(quiet{}), text) == text })
	story.Wait()
	return same
}

// A quiet test ends at its first failure, without a report. Its other methods are not called.
type quiet struct{ testing.TB }

func (quiet) Failed() bool          { return false }
func (quiet) Errorf(string, ...any) { runtime.Goexit() }
func (quiet) Fatalf(string, ...any) { runtime.Goexit() }

// site returns where one story is played.
func (s Stories) site(t testing.TB) storytest.Site {
	return (&script{Stories: s, t: t, operators: map[string]Operator{}}).perform
}

// A script is the run of one story.
type script struct {
	Stories
	t         testing.TB
	settings  recovery.Config
	operators map[string]Operator
	w         *World
	actions   []string // of the tasks, upon the running command
	line      string
}

// taskVerbs are the commands whose arguments are tasks.
var taskVerbs = map[string]func(*task){
	"end": (*task).end, "crash": (*task).crash, "restart": (*task).restart, "pause": (*task).pause, "resume": (*task).resume,
	"unstick": (*task).unstick, "timer": (*task).timer, "lose-log": (*task).loseLog,
	"read":    func(t *task) { t.running().show(false) },
	"await":   func(t *task) { t.running().show(true) },
	"stick":   func(t *task) { t.stuck = true },
	"suspend": func(t *task) { t.suspends = true },
	"go-on":   func(t *task) { t.suspends = false; t.running().tell(recovery.Event{Kind: recovery.Consumed}) },
	"upload":  func(t *task) { t.writer(func(x *instance) bool { return x.uploading != nil }).uploaded() },
	"drain":   func(t *task) { t.running().tell(recovery.Event{Kind: recovery.Drain, Value: 1}) },
	"park":    func(t *task) { t.running().tell(recovery.Event{Kind: recovery.Drain, Value: recovery.Parked}) },
	"pass":    func(t *task) { t.running().tell(recovery.Event{Kind: recovery.Passed}) },
}

// perform performs a command, and returns the actions of the tasks.
func (s *script) perform(verb string, args []string) []string {
	s.actions, s.line = nil, verb+" "+strings.Join(args, " ")
	var arg [2]string // those that are left out are empty
	copy(arg[:], args)
	w := s.w
	switch verb {
	case "set":
		for _, word := range args {
			name, value, _ := strings.Cut(word, "=")
			f := s.field(&s.settings, name)
			f.Set(reflect.ValueOf(s.number(value)).Convert(f.Type()))
		}
	case "operator":
		s.operators[arg[0]] = s.operator(args[1:])
	case "tasks":
		s.start(args)
	case "freezing":
		w.Freezes = true
	case "emit":
		for _, frame := range args[1:] {
			first, last, _ := strings.Cut(frame, "..")
			w.Emit(arg[0], s.number(cmp.Or(last, first))-s.number(first)+1)
		}
	case "deliver":
		w.Deliver(args...)
	case "drop":
		w.Drop(arg[0], arg[1])
	case "duplicate":
		w.Duplicate(arg[0], arg[1])
	case "delay":
		w.Delay(arg[0], arg[1])
	case "arrive":
		w.Arrive(arg[0])
	case "pace":
		x := w.task(arg[0]).running()
		x.pace = recovery.Pace{Append: recovery.Tick(s.number(arg[1])), Pressed: slices.Contains(args, "pressed"), Costly: slices.Contains(args, "costly")}
		x.tick()
	case "phase":
		x := w.task(arg[0]).running()
		x.pace.Phase = recovery.Tick(s.number(arg[1]))
		x.tick()
	case "append":
		w.task(arg[0]).writer(func(x *instance) bool { return x.appending != nil }).appended(arg[1] != "unanswered")
	case "forget":
		w.task(arg[0]).forget(s.number(arg[1]))
	case "trial":
		w.settings.Trial = uint64(s.number(arg[0]))
	case "change":
		w.task(arg[0]).without = args[1:]
	case "written":
		w.task(arg[0]).running().tell(recovery.Event{Kind: recovery.Written, Value: uint64(s.number(arg[1]))})
	case "note":
		w.task(arg[0]).running().tell(recovery.Event{Kind: recovery.Noted, Reason: arg[1]})
	case "answer":
		x := w.task(arg[0]).running()
		x.answered = msgid.Seq(s.number(arg[1]))
		x.work()
	case "poison":
		w.task(arg[0]).op.Poison = arg[1]
	case "tick":
		w.Tick(recovery.Tick(s.number(arg[0])))
	case "settle":
		w.Settle()
		s.actions = slices.DeleteFunc(s.actions, func(action string) bool { // there are many, all alike
			return strings.Contains(action, " MARK ") || strings.Contains(action, " ACK ")
		})
	case "expect":
		s.expect(arg[0], arg[1], args[2:])
	default:
		if taskVerbs[verb] == nil {
			s.t.Fatalf("%s: no such command", s.line)
		}
		for _, name := range args {
			taskVerbs[verb](w.task(name))
		}
	}
	return s.actions
}

// start makes the world and starts its tasks. They greet each other without a trace.
func (s *script) start(channels []string) {
	s.w = NewOn(s.t, s.Factory, s.Base, s.settings, channels...)
	s.w.stories = s.Stories
	for name, op := range s.operators {
		s.w.task(name).op = op
	}
	s.w.greet()
	s.w.Trace = func(action string) { s.actions = append(s.actions, action) }
}

func (s *script) operator(words []string) (op Operator) {
	traits := map[string]*bool{"timers": &op.Timers, "time": &op.Time, "rand": &op.Rand, "reads": &op.Reads, "secret": &op.Secret, "logs-ahead": &op.LogAhead}
	for _, word := range words {
		switch word, value, _ := strings.Cut(word, "="); word {
		case "backlog":
			op.Backlog = s.number(value)
		case "cost":
			op.Cost = s.number(value)
		case "per-frame":
			op.Pessimism = recovery.PerFrame
		case "per-tuple":
			op.Pessimism = recovery.PerTuple
		default:
			if traits[word] == nil {
				s.t.Fatalf("%s: no operator does %q", s.line, word)
			}
			*traits[word] = true
		}
	}
	return op
}

func (s *script) number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		s.t.Fatalf("%s: %v", s.line, err)
	}
	return n
}

// field returns a field of the struct that a pointer refers to.
func (s *script) field(of any, name string) reflect.Value {
	f := reflect.ValueOf(of).Elem().FieldByName(name)
	if !f.IsValid() {
		s.t.Fatalf("%s: %T has no field %q", s.line, of, name)
	}
	return f
}

// expect compares the state of a task's operator, or numbers of its machine.
func (s *script) expect(task, what string, want []string) {
	var got []string
	switch what {
	case "consumed":
		got = s.w.Consumed(task)
	case "given-up":
		got = s.w.task(task).running().state.givenUp
	case "failed", "done", "not-done":
		if what == "failed" && !s.w.task(task).failed() || what != "failed" && s.w.Done(task) != (what == "done") {
			s.t.Errorf("%s: it is not so", s.line)
		}
	case "status", "counters", "recovery":
		status := s.w.Status(task)
		of := map[string]any{"status": status, "counters": &status.Counters, "recovery": &status.Recovery}[what]
		for _, word := range want {
			name, _, _ := strings.Cut(word, "=")
			got = append(got, fmt.Sprintf("%s=%v", name, s.field(of, name)))
		}
	default:
		s.t.Fatalf("%s: no property of a task is called %q", s.line, what)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("%s\ngot %q", s.line, got)
	}
}
