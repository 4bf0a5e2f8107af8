package scenario

import (
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// offsets has times with offsets in tuples, keys, accumulators and a join, and keys that expire.
//
// Formats 1 and 2 lost these offsets, so the lines show a time's wall clock only for the events of the last
// quarter. These are read after the upgrade.
var offsets = Scenario{Shape: "offsets", Build: buildOffsets, Got: Published, Want: wantOffsets}

func init() { All = append(All, under(offsets, strategy.Backtrack, strategy.Barrier)...) }

func zonedEventOf(n int64) event {
	v := eventOf(n)
	v.At = v.local()
	return v
}

// shown returns the time of an event for a line.
func (v event) shown() time.Time {
	if v.N < Size*3/4 {
		return v.At.UTC()
	}
	return v.At
}

// A visit is a burst of events.
type visit struct {
	First, Last event
	Hours       map[time.Time]int
}

func (s *visit) add(v event) {
	if s.Hours == nil {
		s.First, s.Hours = v, map[time.Time]int{}
	}
	s.Last = v
	s.Hours[v.At.Truncate(time.Hour).UTC()]++
}

func (s visit) String() string { return line(s.First.shown(), s.Last.shown(), len(s.Hours)) }

func tenSeconds(v event) time.Time { return v.At.Truncate(10 * time.Second) }
func (v event) number() int64      { return v.N }
func (v event) earlier() int64     { return v.N - 50 }

func buildOffsets(e *Env) topology.Topology {
	t := stream.New("offsets")
	all := stream.AssignTime(e.events(t, "events", stream.Generate(e.Size, zonedEventOf)), "time", event.time, time.Second)
	users := stream.KeyBy(all, event.user)
	pairs := stream.Join(stream.KeyBy(all, event.number), stream.KeyBy(all, event.earlier), stream.Between(0, time.Minute)).DropLate().Inner("join")
	e.write(
		entries(stream.KeyBy(all, tenSeconds).Count("instants").Parallel(3), "instants"),
		entries(stream.Aggregate(users.ExpireAfter(pause), "visits", (*visit).add).Parallel(2), "visits"),
		stream.Process("firsts", func() *firsts { return new(firsts) }, stream.OnKeyed(users, (*firsts).take)),
		stream.Map(pairs, "join-line", func(p stream.Pair[event, event]) string { return line("pair", p.Left.shown(), p.Right.shown()) }),
	)
	return t
}

// firsts lets the first event of each burst pass, and names the one before it in each tenth.
type firsts struct{ last *stream.State[string, event] }

func (f *firsts) Open(c *stream.Context) (err error) {
	f.last, err = stream.OpenExpiringState[string, event](c, "last", pause)
	return err
}

func (f *firsts) take(_ *stream.Context, v event, out func(string)) error {
	if last, ok := f.last.Get(v.User); !ok {
		out(line("first", v.User, v.shown()))
	} else if v.N%10 == 0 {
		out(line("after", v.User, last.shown()))
	}
	f.last.Put(v.User, v)
	return nil
}

func wantOffsets(size int64) (want []string) {
	var all []event
	for n := range size {
		if all = append(all, zonedEventOf(n)); n >= 50 {
			want = append(want, line("pair", all[n-50].shown(), all[n].shown()))
		}
	}
	for key, of := range group(all, func(v event) time.Time { return tenSeconds(v).UTC() }) {
		want = append(want, line("instants", key, len(of)))
	}
	for _, of := range bursts(all) {
		var s visit
		for i, v := range of {
			if s.add(v); i > 0 && v.N%10 == 0 {
				want = append(want, line("after", v.User, of[i-1].shown()))
			}
		}
		want = append(want, line("visits", of[0].User, s), line("first", of[0].User, of[0].shown()))
	}
	return want
}
