package scenario

import (
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// joins has each kind of join, over a generator and a slice.
var joins = Scenario{Shape: "joins", Build: buildJoins, Got: Published, Want: wantJoins}

const (
	patience = 40 * time.Second
	joinKeys = 170
)

// Only some events take part, which keeps the fixture small. A left and a right one never have
// the same time.
func isLeft(v event) bool   { return v.N%7 == 0 }
func isRight(v event) bool  { return v.N%7 == 3 || v.N%21 == 5 }
func joinKey(v event) int64 { return (v.Amount + 1000) % joinKeys }

func pairs(in stream.Stream[stream.Pair[event, event]], label string) stream.Stream[string] {
	return stream.Map(in, label+"-line", func(p stream.Pair[event, event]) string {
		switch {
		case !p.HasRight:
			return line(label, p.Left.At, "-")
		case !p.HasLeft:
			return line(label, "-", p.Right.At)
		}
		return line(label, p.Left.At, p.Right.At)
	})
}

func buildJoins(e *Env) topology.Topology {
	t := stream.New("joins").MaxDrift(time.Minute)
	side := func(name string, from stream.Source[event], keep func(event) bool) stream.Keyed[int64, event] {
		timed := stream.AssignTime(e.events(t, name, from), name+"-time", event.time, time.Second)
		return stream.KeyBy(stream.Filter(timed, name+"-some", keep), joinKey)
	}
	left := side("left", stream.Generate(e.Size, eventOf), isLeft)
	right := side("right", stream.Slice(eventsOf(e.Size)...), isRight)
	e.write(
		pairs(stream.Join(left, right, stream.Between(-patience, patience)).DropLate().Full("between").Parallel(2), "between"),
		pairs(stream.Join(left, right, stream.SameWindow(width)).DropLate().Inner("same"), "same"),
		pairs(stream.Enrich(left, right).DropLate().Left("enrich"), "enrich"),
	)
	return t
}

func wantJoins(size int64) (want []string) {
	for _, of := range group(eventsOf(size), joinKey) {
		joined := map[int64]bool{}
		for _, l := range of {
			if !isLeft(l) {
				continue
			}
			var version any = "-"
			for _, r := range of {
				if !isRight(r) {
					continue
				}
				if r.At.Sub(l.At).Abs() <= patience {
					want, joined[l.N], joined[r.N] = append(want, line("between", l.At, r.At)), true, true
				}
				if l.At.Truncate(width).Equal(r.At.Truncate(width)) {
					want = append(want, line("same", l.At, r.At))
				}
				if r.At.Before(l.At) {
					version = r.At
				}
			}
			want = append(want, line("enrich", l.At, version))
		}
		for _, v := range of {
			switch {
			case joined[v.N]:
			case isLeft(v):
				want = append(want, line("between", v.At, "-"))
			case isRight(v):
				want = append(want, line("between", "-", v.At))
			}
		}
	}
	return want
}
