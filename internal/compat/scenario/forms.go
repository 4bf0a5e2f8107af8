package scenario

import (
	"context"
	"errors"
	"math"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// forms has values that format 3 writes otherwise, in tuples, dead letters, accumulators and the table of an Enrich.
var forms = Scenario{Shape: "forms", Build: buildForms, Got: Published, Want: wantForms}

func init() { All = append(All, under(forms, strategy.Backtrack, strategy.Barrier)...) }

// firstNew is the first event that is surely read after the upgrade. The kill is at the middle.
const firstNew = Size * 11 / 20

// A request is made of each tenth event.
type request struct {
	N     int64
	At    time.Time // with an offset, or in the zone of the machine
	Price *big.Float
	Units *big.Int
	From  net.IP
	Via   netip.Addr
	Page  url.URL
	Seen  seen
}

// Formats 1 and 2 wrote a seen by the methods of its time.
type seen struct{ time.Time }

// A dayTotal embeds a time, so formats 1 and 2 stored nothing else of it. It sums only the events after the upgrade.
type dayTotal struct {
	time.Time
	Sum int64
}

func (d *dayTotal) add(r request) {
	if d.IsZero() {
		d.Time = r.At
	}
	if r.N >= firstNew {
		d.Sum += r.N
	}
}

// A trail keeps the first request, and something of each.
type trail struct {
	First *request
	From  []net.IP
	Units big.Int
}

func (t *trail) add(r request) {
	if t.First == nil {
		t.First = &r
	}
	t.From = append(t.From, append(net.IP(nil), r.From...))
	t.Units.Add(&t.Units, r.Units)
}

func requestOf(v event) request {
	r := request{
		N: v.N, At: v.local(), Price: big.NewFloat(float64(v.N) / 4), Units: new(big.Int).Lsh(big.NewInt(v.N), 70),
		From: net.IPv4(10, 0, byte(v.N>>8), byte(v.N)).To4(), Via: netip.AddrFrom4([4]byte{10, 1, 0, byte(v.N)}),
		Page: url.URL{Scheme: "https", Host: "example.com", Path: "/" + v.User}, Seen: seen{v.local()},
	}
	if v.N%40 == 0 {
		r.At = r.At.Local()
	}
	return r
}

func (r request) time() time.Time   { return r.At }
func (r request) lane() int64       { return r.N / 10 % 7 }
func (r request) minute() time.Time { return r.At.Truncate(time.Minute).In(zones[r.N%3]) }
func (r request) isFaulty() bool    { return r.N%70 == 0 }

func (r request) ratio() float64 {
	if r.N%30 == 0 {
		return math.NaN()
	}
	return float64(r.N % 50)
}

// text shows the offsets only of the requests after the upgrade, since the earlier formats lost them.
func (r request) text() string {
	at, seen := r.At.UTC(), r.Seen.UTC()
	if r.N >= firstNew && r.N%40 != 0 {
		at, seen = r.At, r.Seen.Time
	}
	return line(r.N, at, r.Price.Text('f', 2), r.Units, r.From, r.Via, r.Page.String(), seen)
}

// A rate is a version of a row. It has no []byte, which release 0.1 refused in a join.
type rate struct {
	Lane int64
	At   time.Time
	Via  netip.Addr
	Page url.URL
}

func rateOf(r request) rate    { return rate{r.lane(), r.At, r.Via, r.Page} }
func (r rate) lane() int64     { return r.Lane }
func (r rate) time() time.Time { return r.At }
func (r rate) text() string    { return line(r.At.UTC(), r.Via, r.Page.String()) }

func (r request) isVersion() bool { return r.N%90 == 0 }

func buildForms(e *Env) topology.Topology {
	t := stream.New("forms")
	tenths := stream.Filter(e.events(t, "events", stream.Generate(e.Size, eventOf)), "tenths", func(v event) bool { return v.N%10 == 0 })
	all := stream.AssignTime(stream.Map(tenths, "requests", requestOf), "time", request.time, time.Second)
	lanes := stream.KeyBy(all, request.lane)
	checked := stream.TryMap(all, "check", func(_ context.Context, r request) (string, error) {
		if r.isFaulty() {
			return "", errors.New("faulty")
		}
		return line("checked", r.text()), nil
	})
	rates := func(name string, of stream.Stream[request]) stream.Keyed[int64, rate] {
		return stream.KeyBy(stream.Map(of, name, rateOf).TimeBy(rate.time), rate.lane)
	}
	enriched := stream.Enrich(rates("asked", all), rates("rates", stream.Filter(all, "versions", request.isVersion))).DropLate().Inner("enrich")
	different := stream.Both(stream.Distinct(request.ratio), stream.Distinct(request.minute), func(a, b int) string { return line(a, b) })
	e.write(
		checked,
		stream.Map(stream.DeadLetters[request](checked), "dead", func(d stream.Dead[request]) string { return line("dead", d.Value.text()) }),
		stream.Map(enriched, "enrich-line", func(p stream.Pair[rate, rate]) string { return line("enrich", p.Left.text(), p.Right.text()) }),
		stream.Map(stream.Aggregate(lanes, "trails", (*trail).add), "trails-line", func(r stream.Entry[int64, trail]) string { return r.Value.text() }),
		stream.Map(stream.Aggregate(lanes, "totals", (*dayTotal).add), "totals-line", func(r stream.Entry[int64, dayTotal]) string { return r.Value.text() }),
		stream.Map(stream.AggregateWindow(stream.Window(lanes, stream.AllTime()), "distinct", different), "distinct-line",
			func(r stream.Result[int64, string]) string { return line("distinct", r.Key, r.Value) }),
	)
	return t
}

func (t *trail) text() string   { return line("trail", t.First.text(), t.From, &t.Units) }
func (d dayTotal) text() string { return line("total", d.UTC(), d.Sum) }

func wantForms(size int64) (want []string) {
	lanes := map[int64][]request{}
	for n := int64(0); n < size; n += 10 {
		r := requestOf(eventOf(n))
		lanes[r.lane()] = append(lanes[r.lane()], r)
	}
	for lane, all := range lanes {
		var (
			t       trail
			total   dayTotal
			version string
		)
		ratios, minutes := map[string]bool{}, map[int64]bool{}
		for _, r := range all {
			t.add(r)
			total.add(r)
			ratios[line(r.ratio())], minutes[r.minute().Unix()] = true, true
			if r.isFaulty() {
				want = append(want, line("dead", r.text()))
			} else {
				want = append(want, line("checked", r.text()))
			}
			if r.isVersion() {
				version = rateOf(r).text()
			}
			if version != "" {
				want = append(want, line("enrich", rateOf(r).text(), version))
			}
		}
		want = append(want, t.text(), total.text(), line("distinct", lane, len(ratios), len(minutes)))
	}
	return want
}
