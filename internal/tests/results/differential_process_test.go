package results

import (
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/stream"
)

// A memory emits one value for each key and period that has any. Its keys expire after a period, so each must live
// until the last value of its period has come, in whatever order the values do.
type memory struct {
	by     keying
	period time.Duration
	seen   *stream.State[string, bool]
}

func (m *memory) Open(c *stream.Context) (err error) {
	m.seen, err = stream.OpenExpiringState[string, bool](c, "seen", m.period)
	return err
}

// mark returns the value for the key and period of v.
func (m *memory) mark(v value) value {
	return canonical(keyings[0])(value{Key: m.by.of(v), At: v.At.Truncate(m.period).Add(m.period)})
}

func (m *memory) take(_ *stream.Context, v value, out func(value)) error {
	mark := m.mark(v)
	if _, ok := m.seen.Get(mark.String()); !ok {
		m.seen.Put(mark.String(), true)
		out(mark)
	}
	return nil
}

func remembering(s *scenario, st *stage) {
	s.has(st, "expiring state")
	m := memory{by: s.keying(st), period: s.units(1, 6)}
	st.say("for %v", m.period)
	s.waits(st, 2*m.period, "expiring state")
	st.plain = func(in []value) []value { return distinct(mapped(in, m.mark)) }
	st.build = func(_ *builder, in pipe) pipe {
		return closing(st, placed(st, stream.Process(st.name, func() *memory { own := m; return &own },
			stream.OnKeyed(stream.KeyBy(in, m.by.of), (*memory).take)))).TimeBy(value.when)
	}
}

// A twoTimers sets two timers for each value. The one that fires first deletes the other, and emits the value. It fails
// if its timers fire out of order, or if event time contradicts them.
type twoTimers struct {
	unit           time.Duration
	remind, cancel *stream.Timers[string]
	open           *stream.State[string, value]
	notes          *stream.State[string, int64] // the rule, and the time of the last timer
}

// rule is the only value of the input without event time.
const rule = 1000

func (d *twoTimers) Open(c *stream.Context) error {
	var errs [4]error
	d.remind, errs[0] = stream.OpenTimers(c, "remind", d.firing("remind"))
	d.cancel, errs[1] = stream.OpenTimers(c, "cancel", d.firing("cancel"))
	d.open, errs[2] = stream.OpenState[string, value](c, "open")
	d.notes, errs[3] = stream.OpenState[string, int64](c, "notes")
	return errors.Join(errs[:]...)
}

// due returns the times of the two timers of a value. They differ, and are at most 6 units after it.
func (d *twoTimers) due(v value) (remind, cancel time.Time) {
	return v.At.Add(time.Duration(1+2*(v.N%3)) * d.unit), v.At.Add(time.Duration(2+2*(v.N/3%3)) * d.unit)
}

func (d *twoTimers) take(c *stream.Context, v value, _ func(value)) error {
	if now := c.EventTime(); now.After(v.At) {
		return fmt.Errorf("event time is %v, beyond the value %v", now, v)
	}
	remind, cancel := d.due(v)
	d.open.Put(v.String(), v.owned())
	d.remind.Set(v.String(), remind)
	d.cancel.Set(v.String(), cancel)
	return nil
}

func (d *twoTimers) takeRule(_ *stream.Context, v value, _ func(value)) error {
	d.notes.Put("rule", v.N)
	return nil
}

func (d *twoTimers) firing(name string) func(*stream.Context, string, time.Time, func(value)) error {
	return func(c *stream.Context, key string, at time.Time, out func(value)) error {
		if last, _ := d.notes.Get("fired"); at.UnixNano() < last {
			return fmt.Errorf("timer %s of %v fires after one of %v", name, at, time.Unix(0, last).UTC())
		}
		if now := c.EventTime(); now.Before(at) {
			return fmt.Errorf("timer %s of %v fires at event time %v", name, at, now)
		}
		d.notes.Put("fired", at.UnixNano())
		d.remind.Delete(key)
		d.cancel.Delete(key)
		rule, _ := d.notes.Get("rule")
		v, _ := d.open.Get(key)
		out(dunned(v, name, at, rule))
		d.open.Delete(key)
		return nil
	}
}

func dunned(v value, timer string, at time.Time, rule int64) value {
	return value{v.Key, v.N + rule, at.In(v.At.Location()), quoted("%s #%x", timer, hash(v.String())), v.Right}
}

func reminding(s *scenario, st *stage) {
	s.has(st, "timers")
	d, by, added := twoTimers{unit: s.unit}, s.keying(st), int64(0)
	if s.chance(2) {
		added = rule
		s.has(st, "input without event time")
	}
	rulesIdle := s.chance(2)
	s.waits(st, 6*s.unit, "timers")
	st.plain = func(in []value) []value {
		return mapped(distinct(in), func(v value) value {
			remind, cancel := d.due(v)
			if remind.Before(cancel) {
				return dunned(v, "remind", remind, added)
			}
			return dunned(v, "cancel", cancel, added)
		})
	}
	st.build = func(b *builder, in pipe) pipe {
		inputs := []stream.Input[*twoTimers, value]{stream.OnKeyed(stream.KeyBy(in, by.of), (*twoTimers).take)}
		if added != 0 {
			inputs = append(inputs, stream.On(b.rules(st.name+"-rules", rulesIdle).Broadcast(), (*twoTimers).takeRule))
		}
		return closing(st, placed(st, stream.Process(st.name, func() *twoTimers { own := d; return &own }, inputs...))).TimeBy(value.when)
	}
}

// A counter numbers the values of each key, and begins anew when the key has expired.
type counter struct {
	after  time.Duration
	counts *stream.State[string, int64]
}

func (n *counter) Open(c *stream.Context) (err error) {
	n.counts, err = stream.OpenExpiringState[string, int64](c, "counts", n.after)
	return err
}

func (n *counter) take(_ *stream.Context, v value, out func(value)) error {
	count := n.counts.At(v.Key)
	*count++
	v.N = *count
	out(v)
	return nil
}

func numbering(s *scenario, st *stage) {
	s.has(st, "expiring state in order")
	by, after := s.keying(st), s.units(1, 6)
	st.say("for %v", after)
	s.waits(st, after+step, "expiring state")
	st.plain = func(in []value) []value { return numbered(mapped(in, canonical(by)), after) }
	st.build = func(b *builder, in pipe) pipe {
		return closing(st, placed(st, stream.Process(st.name, func() *counter { return &counter{after: after} },
			stream.OnKeyed(b.inOrder(st, in, by), (*counter).take)))).TimeBy(value.when)
	}
}
