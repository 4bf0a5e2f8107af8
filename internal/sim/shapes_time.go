package sim

import "time"

// timedShapes are those that assign event time.
var timedShapes = []Shape{
	{Name: "windows", About: "typed: aggregation by windows of event time, and what comes too late for them", timed: true, typed: func(k *typed) {
		b, late := k.windows("b", 2, tumbling, k.clock("t", k.from("a", 2)))
		k.to("y", transactional, late)
		k.to("z", sink, b)
	}},
	{Name: "window_chain", About: "typed: event time after a merge, and windows of results", timed: true, typed: func(k *typed) {
		m := k.clock("t", k.process("m", ordered, k.from("a", 2), k.from("b", 1)).tasks(1))
		c, late := k.windows("c", 2, tumbling, m)
		d, later := k.windows("d", 1, tumbling, k.merge(k.process("e", every(3*time.Millisecond), late), m))
		k.to("z", transactional, k.merge(c, d.rebalance(), later.rebalance()))
	}},
	{Name: "hopping", About: "typed: windows that overlap, and sessions of their results", timed: true, typed: func(k *typed) {
		b, late := k.windows("b", 2, k.one(hops), k.clock("t", k.from("a", 2)))
		c, later := k.windows("c", 2, k.one(gaps), b)
		k.punctual("x", later)
		k.to("y", transactional, k.process("d", ordered, late))
		k.to("z", sink, c)
	}},
	{Name: "sessions", About: "typed: sessions after a diamond, and windows that overlap of their results", timed: true, typed: func(k *typed) {
		t := k.clock("t", k.merge(k.from("a", 2), k.from("b", 1)))
		d := k.process("d", ordered, k.process("c", ordered, t.by(byRoot)).tasks(2), t)
		e, late := k.windows("e", 2, k.one(gaps), d)
		f, later := k.windows("f", 1, k.one(hops), e)
		k.punctual("x", later)
		k.to("z", transactional, k.merge(f, late))
	}},
	{Name: "revisions", About: "typed: windows that late values change, and windows of their results", timed: true, typed: func(k *typed) {
		b, revised, late := k.revised("b", 2, k.clock("t", k.from("a", 2)))
		c, later := k.windows("c", 1, tumbling, b)
		k.punctual("x", later)
		k.to("y", transactional, k.merge(revised, late))
		k.to("z", sink, c)
	}},
	{Name: "late_diamond", About: "typed: a diamond with one side that is later in event time, since its results wait for late values", timed: true, typed: func(k *typed) {
		t := k.clock("t", k.merge(k.from("a", 2), k.from("b", 1)))
		c, revised, late := k.revised("c", 2, t)
		d, later := k.windows("d", 2, tumbling, k.process("e", ordered, c, t))
		k.to("y", transactional, k.merge(revised, late, later))
		k.to("z", sink, d)
	}},
	{Name: "interval_join", About: "typed: two streams joined by event time, and windows of the pairs", timed: true, typed: func(k *typed) {
		a, b := k.clock("t", k.from("a", 2)), k.clock("u", k.from("b", 1))
		c, left, right := k.join("c", 2, k.between(false, false), a, b)
		d, later := k.windows("d", 2, tumbling, c)
		k.punctual("x", later)
		k.to("y", transactional, k.process("e", ordered, left, right))
		k.to("z", sink, d)
	}},
	{Name: "outer_join", About: "typed: a diamond whose sides are joined by event time, also what has no partner", timed: true, typed: func(k *typed) {
		t := k.clock("t", k.merge(k.from("a", 1), k.from("b", 1)))
		b, c := k.process("c", named, t), k.process("d", ordered, t.by(byRoot)).tasks(2)
		e, left, right := k.join("e", 2, k.between(true, k.rand.IntN(2) == 0), b.side("odd"), c)
		k.to("y", sink, b)
		k.to("z", transactional, k.merge(e, left, right))
	}},
	{Name: "enriched", About: "typed: values joined to the versions of a table, and joined again", timed: true, typed: func(k *typed) {
		t, u := k.clock("t", k.from("a", 2)), k.clock("u", k.from("b", 1))
		c, left, right := k.join("c", 2, enrich([]time.Duration{0, itemWindow}[k.rand.IntN(2)], k.rand.IntN(2) == 0), t, u)
		d, late, later := k.join("d", 1, k.between(k.rand.IntN(2) == 0, true), c, u)
		k.punctual("x", late)
		k.to("y", transactional, k.merge(left, right, later.rebalance()))
		k.to("z", sink, d)
	}},
	{Name: "untimed_input", About: "typed: a step with one input that has no event time, and windows behind it", timed: true, typed: func(k *typed) {
		c := k.process("c", ordered, k.clock("t", k.from("a", 2)), k.from("b", 1)).tasks(2)
		d, late := k.windows("d", 2, tumbling, c)
		k.to("y", transactional, late)
		k.to("z", sink, d)
	}},
	{Name: "timers", About: "typed: timers of event time, set, replaced and deleted by keys, and windows of what they emit", timed: true, typed: func(k *typed) {
		t := k.clock("t", k.merge(k.from("a", 2), k.from("b", 1)))
		c := k.alarms("c", 2, false, t)
		d, late := k.windows("d", 2, tumbling, c)
		k.to("y", transactional, k.merge(c, late))
		k.to("z", sink, k.alarms("e", 1, false, d))
	}},
}
