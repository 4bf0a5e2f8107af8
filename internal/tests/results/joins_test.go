package results

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A joinRow is a value of either side of a join. A version without a name deletes its row.
type joinRow struct {
	Key, Name string
	At        time.Time
}

func rowAt(key, name string, d time.Duration) joinRow { return joinRow{key, name, noon.Add(d)} }
func (r joinRow) key() string                         { return r.Key }
func (r joinRow) when() time.Time                     { return r.At }
func (r joinRow) deletes() bool                       { return r.Name == "" }
func noKey(key string) bool                           { return key == "" }

// joinSides declares two sources that may be idle.
type joinSides struct {
	h           *streamtest.Harness
	left, right *streamtest.Input[joinRow]
	l, r        stream.Keyed[string, joinRow]
}

func newJoinSides(h *streamtest.Harness, bound time.Duration) joinSides {
	s := joinSides{h: h, left: streamtest.In[joinRow](h, "left"), right: streamtest.In[joinRow](h, "right")}
	s.l = stream.KeyBy(stream.AssignTime(s.left.Stream().IdleAfter(time.Minute), "left-clock", joinRow.when, bound), joinRow.key)
	s.r = stream.KeyBy(stream.AssignTime(s.right.Stream().IdleAfter(time.Minute), "right-clock", joinRow.when, bound), joinRow.key)
	return s
}

// out ends pairs in a sink, each as "left+right".
func (s joinSides) out(pairs stream.Stream[stream.Pair[joinRow, joinRow]]) *streamtest.Output[string] {
	return streamtest.Out(s.h, "out", stream.Map(pairs, "text", func(p stream.Pair[joinRow, joinRow]) string { return p.Left.Name + "+" + p.Right.Name }))
}

// An order without a payment comes out of a left join when both sources have long been idle. Only its own payment is late then.
func TestLeftJoinEmitsWhenBothSidesAreIdle(t *testing.T) {
	t.Parallel()
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		s := newJoinSides(h, 0)
		out := s.out(stream.Join(s.l, s.r, stream.Between(0, time.Hour)).DropLate().CloseIdle().Left("paid"))
		idle := func() {
			for range 3 { // a source that is killed begins to count anew
				h.Advance(time.Minute)
			}
			h.Checkpoint()
		}
		s.left.Send(rowAt("a", "a", 0), joinRow{"z", "broken", noon.AddDate(80, 0, 0)}, rowAt("b", "b", time.Second), rowAt("c", "c", 2*time.Second))
		s.right.Send(rowAt("c", "C", 3*time.Second))
		idle()
		same(t, out.Values(), "a+", "b+", "c+C")

		s.left.Send(rowAt("d", "d", 9*time.Minute), rowAt("e", "e", 9*time.Minute))
		h.Settle() // event time does not wait for this source until it is seen to be awake
		s.right.Send(rowAt("a", "A", 9*time.Minute), rowAt("c", "C2", 9*time.Minute), rowAt("d", "D", 10*time.Minute))
		idle()
		same(t, out.Values(), "a+", "b+", "c+C", "c+C2", "d+D", "e+")
		h.Finish()
		same(t, out.Values(), "a+", "b+", "c+C", "c+C2", "d+D", "e+", "broken+")
		if n := h.Late(); n != 1 {
			t.Errorf("%d values are late, want the payment of a", n)
		}
	})
}

func TestEnrichWithCloseIdleEmitsTheLastValue(t *testing.T) {
	h := streamtest.New(t)
	s := newJoinSides(h, time.Minute)
	out := s.out(stream.Enrich(s.l, s.r).DropLate().CloseIdle().Inner("priced"))
	s.right.Send(rowAt("eur", "1", 0), rowAt("usd", "2", 0))
	s.left.Send(rowAt("eur", "a", time.Second), joinRow{"eur", "broken", noon.AddDate(80, 0, 0)}, rowAt("usd", "b", 2*time.Second), rowAt("eur", "c", 3*time.Second))
	h.Advance(2 * time.Minute)
	same(t, out.Values(), "a+1", "b+2", "c+1")
	restore(h)
	s.left.Send(rowAt("eur", "d", 4*time.Second), rowAt("eur", "late", 2*time.Second))
	h.Finish()
	same(t, out.Values(), "a+1", "b+2", "c+1", "d+1", "broken+1")
	if n := h.Late(); n != 1 {
		t.Errorf("%d values are late, want 1", n)
	}
}

func TestValuesWithoutAKeyAreJoinedToNone(t *testing.T) {
	for name, c := range map[string]struct {
		join func(joinSides) stream.Stream[stream.Pair[joinRow, joinRow]]
		want []string
	}{
		"inner": {func(s joinSides) stream.Stream[stream.Pair[joinRow, joinRow]] {
			return stream.Join(s.l, s.r, stream.Between(-time.Hour, time.Hour)).Keyless(noKey).DropLate().Inner("join")
		}, []string{"a+A"}},
		"full": {func(s joinSides) stream.Stream[stream.Pair[joinRow, joinRow]] {
			return stream.Join(s.l, s.r, stream.SameWindow(time.Hour)).Keyless(noKey).DropLate().Full("join")
		}, []string{"a+A", "x+", "y+", "+X"}},
		"enrich": {func(s joinSides) stream.Stream[stream.Pair[joinRow, joinRow]] {
			return stream.Enrich(s.l, s.r).Keyless(noKey).DropLate().Left("join")
		}, []string{"a+A", "x+", "y+"}},
	} {
		t.Run(name, func(t *testing.T) {
			h := streamtest.New(t)
			s := newJoinSides(h, 0)
			out := s.out(c.join(s))
			s.right.Send(rowAt("", "X", 0), rowAt("a", "A", 0))
			s.left.Send(rowAt("", "x", time.Second), rowAt("a", "a", time.Second))
			restore(h)
			s.left.Send(rowAt("", "y", 2*time.Second))
			h.Finish()
			same(t, out.Values(), c.want...)
		})
	}
}

// Versions and deletions come out of order, with kills, and the pairs are those of a loop over the sorted versions.
func TestEnrichDeletesRows(t *testing.T) {
	const bound = 5 * time.Second
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		h := streamtest.New(t)
		s := newJoinSides(h, bound)
		out := s.out(stream.Enrich(s.l, s.r).DeleteWhen(joinRow.deletes).DropLate().Left("join"))
		var values, versions []joinRow
		for i := range 60 {
			draw := func(name string) joinRow {
				return rowAt(fmt.Sprint(r.IntN(3)), name, time.Duration(i)*time.Second-time.Duration(r.Int64N(int64(bound))))
			}
			values, versions = append(values, draw(fmt.Sprint("v", i))), append(versions, draw([]string{"", fmt.Sprint(i)}[r.IntN(2)]))
			s.left.Send(values[i])
			s.right.Send(versions[i])
			switch r.IntN(12) {
			case 0:
				restore(h)
			case 1:
				h.Kill("join")
			case 2, 3:
				h.Settle()
			}
		}
		h.Finish()
		slices.SortFunc(versions, func(a, b joinRow) int { return cmp.Compare(a.At.UnixNano(), b.At.UnixNano()) })
		var want []string
		for _, v := range values {
			row := ""
			for _, version := range versions {
				if version.Key == v.Key && !version.At.After(v.At) {
					row = version.Name
				}
			}
			want = append(want, v.Name+"+"+row)
		}
		if same(t, out.Values(), want...); t.Failed() {
			t.Fatal("seed", seed)
		}
	}
}

// A late version from before a deletion does not bring the row back. One from after it does.
func TestLateVersionOfADeletedRow(t *testing.T) {
	h := streamtest.New(t)
	s := newJoinSides(h, 0)
	out := s.out(stream.Enrich(s.l, s.r).DeleteWhen(joinRow.deletes).DropLate().Left("join"))
	s.right.Send(rowAt("a", "1", 0), rowAt("b", "1", 0), rowAt("a", "", 20*time.Second), rowAt("b", "", 20*time.Second), rowAt("c", "1", time.Minute))
	s.left.Send(rowAt("a", "first", 10*time.Second), rowAt("a", "second", time.Minute))
	restore(h)
	s.right.Send(rowAt("a", "old", 15*time.Second), rowAt("b", "new", 25*time.Second))
	h.Settle()
	s.left.Send(rowAt("a", "a", 2*time.Minute), rowAt("b", "b", 2*time.Minute))
	h.Finish()
	same(t, out.Values(), "first+1", "second+", "a+", "b+new")
	if n := h.Late(); n != 2 {
		t.Errorf("%d values are late, want both versions", n)
	}
}

// Values with a payload of JSON, or with a net.IP, are joined long after their frames have been used again.
func TestJoinKeepsRawJSON(t *testing.T) {
	type message struct {
		N    int
		Body json.RawMessage
	}
	type packet struct {
		N    int
		From net.IP
	}
	h := streamtest.New(t)
	messages, packets := streamtest.In[message](h, "left"), streamtest.In[packet](h, "right")
	left := stream.AssignTime(messages.Stream(), "left-clock", func(message) time.Time { return noon }, 0)
	right := stream.AssignTime(packets.Stream(), "right-clock", func(packet) time.Time { return noon }, 0)
	pairs := stream.Join(stream.KeyBy(left, func(m message) int { return m.N }), stream.KeyBy(right, func(p packet) int { return p.N }),
		stream.Between(0, time.Minute)).DropLate().Inner("join")
	out := streamtest.Out(h, "out", stream.Map(pairs, "text", func(p stream.Pair[message, packet]) string { return fmt.Sprintf("%s %v", p.Left.Body, p.Right.From) }))
	var want []string
	for n := range 50 {
		messages.Send(message{n, fmt.Appendf(nil, `{"n":%d}`, n)})
		want = append(want, fmt.Sprintf(`{"n":%d} 10.0.0.%[1]d`, n))
		if h.Settle(); n == 25 {
			restore(h)
		}
	}
	for n := range 50 {
		packets.Send(packet{n, net.IPv4(10, 0, 0, byte(n))})
	}
	h.Finish()
	same(t, out.Values(), want...)
}
