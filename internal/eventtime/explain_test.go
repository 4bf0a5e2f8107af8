package eventtime

import (
	"testing"
	"time"

	"github.com/askback/askback/msgid"
)

var now = time.Date(2026, 12, 1, 8, 0, 0, 0, time.UTC)

// at is a moment of event time, in seconds.
func at(seconds int) Moment { return Moment(seconds) * Moment(time.Second) }

// source is a task that assigns event time: it has come to a moment, and has emitted nothing since, for so many seconds.
func source(name string, event Moment, since, quiet int) Task {
	p := &Progress{Now: event, Since: now.Add(-time.Duration(since) * time.Second), Quiet: now.Add(-time.Duration(quiet) * time.Second), Newest: None, Assigned: &Assigned{Now: event}}
	return Task{Alias: alias(name), Progress: p, State: "running"}
}

// rounds is a task that has closed no round of tables for 41 s.
func rounds(event Moment, open bool) Task {
	return with(source("lines.0", event, 41, 41), func(t *Task) { t.Progress.Assigned.Rounds, t.Progress.Assigned.Open = true, open })
}

// reader is a task whose least watermark is that of a task, and whose newest one is another.
func reader(name, least string, event, newest Moment, since int) Task {
	p := &Progress{Now: event, Since: now.Add(-time.Duration(since) * time.Second), Source: alias(least), Newest: newest}
	return Task{Alias: alias(name), Progress: p, State: "running"}
}

func alias(name string) msgid.Alias {
	a, err := msgid.ParseAlias(name)
	if err != nil {
		panic(err)
	}
	return a
}

func with(t Task, change func(*Task)) Task {
	change(&t)
	return t
}

// The last task of each list is explained.
func TestExplain(t *testing.T) {
	from := map[string][]string{"count": {"lines", "more"}, "top": {"count"}}
	for name, c := range map[string]struct {
		tasks []Task
		want  string
		cause Cause
	}{
		"it goes on": {[]Task{source("lines.0", at(9), 0, 0), reader("count.0", "lines.0", at(9), at(9), 0)}, "", ""},
		"inputs are apart": {
			[]Task{source("lines.0", at(9), 0, 0), reader("count.0", "lines.0", at(9), at(15), 0)}, "lines.0>count.0 is 6.0 s behind the newest input", "",
		},
		"an idle source": {
			[]Task{source("lines.0", at(70), 0, 0), source("lines.1", at(9), 41, 40), reader("count.0", "lines.1", at(9), at(70), 41), reader("top.0", "count.0", at(9), at(9), 41)},
			"stuck for 41 s: lines.1 is idle, and has emitted nothing", Idle,
		},
		"a source that is idle itself": {[]Task{source("lines.1", at(9), 41, 40)}, "lines.1 is idle, and has emitted nothing for 41 s", Idle},
		"quiet tables": {
			[]Task{rounds(at(9), false), reader("count.0", "lines.0", at(9), at(9), 41)}, "lines.0 has had no change of its tables for 41 s", Quiet,
		},
		"a long transaction": {
			[]Task{rounds(at(9), true), reader("count.0", "lines.0", at(9), at(9), 41)},
			"waits for 41 s: lines.0 has been waiting for the end of a transaction or a copy", Round,
		},
		"the first load": {[]Task{rounds(None, true)}, "lines.0 has been waiting for the first load of its tables for 41 s", Round},
		"quiet tables behind an outage": {
			[]Task{{Alias: alias("more.0"), State: "running", Problem: "waits for the outside"}, with(rounds(at(9), false), func(t *Task) { t.Alias = alias("count.0") })},
			"stuck for 41 s: more.0 waits for the outside", Problem,
		},
		"old values": {
			[]Task{source("lines.1", at(9), 41, 0), reader("count.0", "lines.1", at(9), at(70), 41)},
			"stuck for 41 s: lines.1 has emitted only older values; lines.1>count.0 is 61 s behind the newest input", Old,
		},
		"no value yet": {
			[]Task{source("lines.0", at(9), 0, 0), source("lines.1", None, 30, 30), reader("count.0", "lines.1", None, at(9), 30)}, "waits for 30 s: lines.1 has had no value, or only one", Empty,
		},
		"no watermark at all": {
			[]Task{source("lines.0", None, 30, 30), {Alias: alias("count.0"), State: "running"}, {Alias: alias("top.0"), State: "running"}}, "waits: lines.0 has had no value, or only one", Empty,
		},
		"an input without event time": {
			[]Task{source("lines.0", at(9), 0, 0), {Alias: alias("more.0"), State: "running"}, reader("count.0", "more.0", None, at(9), 30)},
			"waits for 30 s: more.0 assigns no event time", Timeless,
		},
		"before the step that assigns": {[]Task{{Alias: alias("more.0"), State: "running"}}, "", ""},
		"a source that is restored": {
			[]Task{with(source("lines.1", at(9), 3, 3), func(t *Task) { t.State = "restoring" }), reader("count.0", "lines.1", at(9), at(9), 3)}, "stuck for 3.0 s: lines.1 is being restored, and repeats the work since its last snapshot", Restoring,
		},
		"backpressure": {
			[]Task{with(source("lines.1", at(9), 3, 3), func(t *Task) { t.Blocked = "lines.1>other.0" }), reader("count.0", "lines.1", at(9), at(9), 3)},
			"stuck for 3.0 s: lines.1 is held back by backpressure: other.0 takes no more from it", Backpressure,
		},
		"a problem": {
			[]Task{source("lines.0", at(90), 0, 0), with(reader("count.0", "lines.0", at(9), at(9), 9), func(t *Task) {
				t.State, t.Problem = "restarting", `operator "count", task count.0 cannot write its log`
			})},
			"stuck for 9.0 s: count.0 cannot write its log", Problem,
		},
		"a slow task": {
			[]Task{source("lines.0", at(90), 0, 0), reader("count.0", "lines.0", at(9), at(9), 9), reader("top.0", "count.0", at(9), at(9), 9)},
			"stuck for 9.0 s: count.0 has yet to consume what lines.0 has sent", Slow,
		},
		"a source before the step that assigns": {
			[]Task{with(Task{Alias: alias("lines.0")}, func(t *Task) { t.State, t.Problem = "running", "task lines.0 waits for the outside: no route" }), source("count.0", at(9), 9, 9)},
			"stuck for 9.0 s: lines.0 waits for the outside: no route", Problem,
		},
		"a lost worker": {
			[]Task{{Alias: alias("lines.0")}, reader("count.0", "lines.0", at(9), at(9), 9)}, "stuck for 9.0 s: lines.0 sends no heartbeats", Silent,
		},
		"an end": {[]Task{with(source("lines.0", at(9), 9, 9), func(t *Task) { t.State = "complete" })}, "", ""},
		"heartbeats that invent a circle": {
			[]Task{reader("lines.0", "count.0", at(9), at(9), 9), reader("count.0", "lines.0", at(9), at(9), 9)}, "stuck for 9.0 s: count.0 assigns no event time", Timeless,
		},
	} {
		all := Explain(now, c.tasks, from)
		s := all[len(all)-1]
		if got := s.Sentence(now); got != c.want || s.Cause != c.cause {
			t.Errorf("%s: %q, %q, want %q, %q", name, got, s.Cause, c.want, c.cause)
		}
	}
}

// An operator is as far as its slowest task, and has the lateness of all.
func TestOperators(t *testing.T) {
	a, b := source("lines.0", at(70), 0, 0), source("lines.1", at(9), 41, 41)
	a.Progress.Assigned.Lateness = Lateness{Behind: 5, Catch99: 4, Catch999: 5, CatchAll: 9}
	b.Progress.Assigned.Lateness = Lateness{Behind: 7, Catch99: 3, Catch999: 6, CatchAll: 6}
	all := Operators(now, []string{"lines", "count"}, []Task{a, b, reader("count.0", "lines.1", at(9), at(70), 41)}, nil)
	lines, count := &all[0], &all[1]
	if lines.Now != at(9) || lines.Behind != 61*time.Second || lines.Culprit != alias("lines.1") || len(lines.Tasks) != 2 ||
		lines.Assigned.Lateness != (Lateness{Behind: 12, Catch99: 4, Catch999: 6, CatchAll: 9}) || a.Progress.Assigned.Behind != 5 {
		t.Errorf("%+v, assigned %+v", lines, lines.Assigned)
	}
	if count.Held != "lines.1>count.0" || count.Behind != 61*time.Second || count.Assigned != nil {
		t.Errorf("%+v", count)
	}
	if all := Operators(now, []string{"more"}, []Task{{Alias: alias("more.0"), State: "running"}}, nil); all != nil {
		t.Errorf("a topology without event time has %+v", all)
	}
}

// A task that has never had a partition is not the slowest of its source, unless all are such.
func TestSpareTasksDoNotCount(t *testing.T) {
	spare := func(name string) Task {
		return with(source(name, None, 30, 30), func(t *Task) { t.Progress.Spare = true })
	}
	o := Operators(now, []string{"lines"}, []Task{spare("lines.0"), source("lines.1", at(9), 0, 0), spare("lines.2")}, nil)[0]
	if text := o.Sentence(now); o.Now != at(9) || text != "" || o.Tasks[0].Cause != "" {
		t.Errorf("at %v: %q; %+v", o.Now, text, o.Tasks[0])
	}
	if o = Operators(now, []string{"lines"}, []Task{spare("lines.0"), spare("lines.1")}, nil)[0]; o.Cause != Empty {
		t.Errorf("no task has a partition: %+v", o.Standing)
	}
}
