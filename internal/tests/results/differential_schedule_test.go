package results

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// An action is one entry of a schedule.
type action struct {
	kind   actionKind
	from   partition // of send and end
	values []value   // of send
	steps  int       // run: how many; kill: after how many; idle: for how many periods
	victim int       // of kill: the number of a task, modulo their count
	stage  *stage    // of ambush
}

type actionKind int

const (
	send actionKind = iota
	run
	settle
	checkpoint
	kill
	ambush // a stage is killed as soon as its sink has a new value, and with it its second reader
	restart
	end   // the input of one task ends
	idle  // the clock moves by idle periods, and some tasks learn that their inputs are idle
	await // the clock moves until all results have come that need no further value
)

// A partition is one task of a source.
type partition struct {
	*source
	task int
}

func (a action) describe(tasks []string) string {
	switch a.kind {
	case send:
		text := fmt.Sprintf("send to %s.%d", a.from.name, a.from.task)
		for _, v := range a.values {
			text += "\n      " + v.String()
		}
		return text
	case end:
		return fmt.Sprintf("end %s.%d", a.from.name, a.from.task)
	case ambush:
		return fmt.Sprintf("kill %s at its next result", a.stage.name)
	case run:
		return fmt.Sprintf("run %d steps", a.steps)
	case kill:
		if len(tasks) == 0 {
			return "kill"
		}
		return fmt.Sprintf("kill %s after %d steps", tasks[a.victim%len(tasks)], a.steps)
	case await:
		return "be idle until the results have come"
	case idle:
		return fmt.Sprintf("be idle for %d × %v", a.steps, idlePeriod)
	}
	return map[actionKind]string{settle: "settle", checkpoint: "checkpoint", restart: "restart"}[a.kind]
}

const (
	idleAfter  = 20 * time.Minute // longer than the pauses that pass by themselves in a harness
	idlePeriod = time.Hour
)

// A timing tells how a schedule treats the rules that keep values from being late.
type timing int

const (
	punctual timing = iota // no value is late
	resumed                // values follow in order right after CloseIdle has closed windows that they belong to
	unruly                 // values break their bound, and tasks come back from idleness behind the others
)

// beginnings are shortly before the clocks of the zones change, before the ends of months, and on a leap day.
var beginnings = []time.Time{
	time.Date(2026, 3, 8, 7, 0, 0, 0, time.UTC),
	time.Date(2026, 11, 1, 6, 0, 0, 0, time.UTC),
	time.Date(2026, 3, 8, 5, 0, 0, 0, time.UTC),
	time.Date(2026, 11, 1, 4, 0, 0, 0, time.UTC),
	time.Date(2026, 10, 3, 15, 30, 0, 0, time.UTC),
	time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC),
}

// A scheduler draws a schedule. It is a series of rounds of sends, with an idle period between two of them.
//
// No value of a punctual schedule is late, because:
//   - each task keeps the bound of its source;
//   - a round begins beyond all that event time may have reached in the idle period before it;
//   - a task that may have been idle reports back at the beginning of the round, before any other goes ahead, or is
//     silent for the whole round.
type scheduler struct {
	*scenario
	open   []partition // that have not ended
	newest map[partition]time.Time
	last   time.Time // of all values
	sent   int
}

func (s *scenario) drawSchedule() {
	d := scheduler{scenario: s, newest: map[partition]time.Time{}}
	for _, src := range s.sources {
		for task := range src.queues {
			d.open = append(d.open, partition{src, task})
		}
	}
	floor := pick(s, beginnings...).Add(-s.units(0, 12))
	rounds := s.between(1, 3)
	if s.timing != punctual {
		rounds = s.between(2, 3)
	}
	for round := range rounds {
		d.round(floor, round > 0, 30/rounds)
		for len(d.open) > 1 && s.chance(4) {
			i := s.IntN(len(d.open))
			d.do(action{kind: end, from: d.open[i]})
			d.open = slices.Delete(d.open, i, i+1)
			s.note("task that ends early")
		}
		if round < rounds-1 || s.chance(2) {
			d.pause()
		}
		if d.last.After(floor) {
			floor = d.last
		}
		floor = floor.Truncate(s.unit).Add(s.longestBound() + s.units(2, 3))
		if s.closes && s.timing == punctual {
			floor = floor.Add(s.reach()).Truncate(s.unit)
		}
	}
	if s.chance(4) {
		d.wrongClock(floor.Add(s.reach()))
	}
	// CloseIdle may doubt a value that is in the future. So the clock was never set, or is past all right times.
	s.clock = time.Date(pick(s, 2001, 2040), 2, 3, 4, 5, 6, 0, time.UTC)
}

func (d *scheduler) do(a action) { d.schedule = append(d.schedule, a) }

// round sends about n values, none of them before floor.
func (d *scheduler) round(floor time.Time, afterIdle bool, n int) {
	active := slices.Clone(d.open)
	d.Shuffle(len(active), func(i, j int) { active[i], active[j] = active[j], active[i] })
	if len(active) > 1 && d.chance(2) {
		active = active[:d.between(1, min(4, len(active)-1))]
		d.note("silent task")
	}
	if afterIdle && d.timing != unruly && len(active) > 1 {
		for _, p := range active {
			if p.idles {
				// Two values, as one alone may be taken for that of a wrong clock.
				d.do(action{kind: send, from: p, values: []value{d.value(p, floor), d.value(p, floor)}})
				n--
			}
		}
		d.do(action{kind: checkpoint})
	}
	var sends []action
	for _, p := range active {
		var values []value
		if !afterIdle && d.chance(8) {
			values = []value{d.value(p, floor.Add(d.units(0, 3)))}
			d.note("task with one value")
		} else {
			values = d.series(p, floor, d.between(1, max(2, n/len(active))))
		}
		for len(values) > 0 {
			k := d.between(1, len(values))
			sends, values = append(sends, action{kind: send, from: p, values: values[:k:k]}), values[k:]
		}
	}
	apart := len(active) > 1 && d.chance(2) // each task is read to its end before the next one
	if apart {
		d.note("read far ahead")
	} else {
		sends = d.interleaved(sends)
	}
	for i, a := range sends {
		d.do(a)
		d.disturb()
		if apart && i+1 < len(sends) && sends[i+1].from != a.from {
			d.do(action{kind: settle})
		}
	}
}

// interleaved shuffles sends, and keeps the order of those to one task.
func (d *scheduler) interleaved(sends []action) (mixed []action) {
	for len(sends) > 0 {
		from := pick(d.scenario, sends...).from
		i := slices.IndexFunc(sends, func(a action) bool { return a.from == from })
		mixed = append(mixed, sends[i])
		sends = slices.Delete(sends, i, i+1)
	}
	return mixed
}

// series draws about n values of one task. Most times are whole units, so that they meet the edges of windows.
func (d *scheduler) series(p partition, floor time.Time, n int) (values []value) {
	now := floor
	for len(values) < n {
		if now = now.Add(d.units(0, 3)); d.chance(10) {
			now = now.Add(d.units(10, 30))
			d.note("quiet time")
		}
		at := now
		switch slack := p.bound + d.stages[0].lateness; {
		case d.timing == unruly && d.chance(3):
			at = at.Add(-d.units(1, 12))
		case slack > 0 && d.chance(3):
			at = at.Add(-d.units(1, int(slack/d.unit)))
			d.note("disorder")
		case slack > 0 && d.chance(6):
			at = at.Add(-pick(d.scenario, 1, 50*time.Millisecond))
		}
		if at.Before(floor) && d.timing != unruly {
			at = floor
		}
		if at.Sub(d.newest[p]) > d.maxAhead/2 { // else it might be taken for the value of a wrong clock
			values = append(values, d.value(p, at))
		}
		values = append(values, d.value(p, at))
	}
	return values
}

func (d *scheduler) value(p partition, at time.Time) value {
	if at.After(d.newest[p]) {
		d.newest[p] = at
	}
	if at.After(d.last) {
		d.last = at
	}
	d.sent++
	key, loc := pick(d.scenario, "a", "a", "b", "c"), pick(d.scenario, zones...)
	v := value{key, d.Int64N(100), at.In(loc), quoted("v%d", d.sent), d.chance(2)}
	if d.timing != punctual {
		v.N = 1 << d.sent &^ math.MinInt64 // a sum tells which of the first 62 values it has
	}
	if len(d.sources) > 1 {
		v.Right = p.source == d.sources[len(d.sources)-1]
	}
	return v
}

// disturb draws what happens between two sends.
func (d *scheduler) disturb() {
	// Random kills seldom meet the moment at which one reader has an answer that another will ask for again.
	if st := pick(d.scenario, d.stages...); st.observed && d.chance(8) || st.blur != nil {
		d.do(action{kind: ambush, stage: st})
		d.note("kill at a result")
	}
	if d.chance(2) {
		d.do(action{kind: kill, steps: d.IntN(pick(d.scenario, 20, 80, 300)), victim: d.IntN(1000)})
	}
	switch d.IntN(12) {
	case 0, 1, 2:
		d.do(action{kind: settle})
	case 3, 4, 5, 6:
		d.do(action{kind: run, steps: d.IntN(150)})
	case 7:
		d.do(action{kind: checkpoint})
	}
	if d.chance(12) {
		d.do(action{kind: restart})
		d.note("restart")
	}
}

// pause draws an idle period.
func (d *scheduler) pause() {
	if d.timing == punctual && !d.chance(4) {
		d.do(action{kind: await})
	} else {
		d.do(action{kind: idle, steps: d.between(1, 4)})
	}
	if d.chance(5) {
		d.do(action{kind: checkpoint})
		d.do(action{kind: restart})
	}
}

// wrongClock adds one value that is further ahead than MaxAhead of all times up to last.
func (d *scheduler) wrongClock(last time.Time) {
	d.wrong = time.Date(2106, 2, 7, 6, 28, 16, 0, time.UTC)
	if d.chance(2) {
		d.wrong = last.Add(2*d.maxAhead + d.longestBound())
	}
	var sends []*action
	for i := range d.schedule {
		if d.schedule[i].kind == send {
			sends = append(sends, &d.schedule[i])
		}
	}
	a := pick(d.scenario, sends...)
	a.values = slices.Insert(a.values, d.between(0, len(a.values)), d.value(a.from, d.wrong))
	d.note("wrong clock")
}
