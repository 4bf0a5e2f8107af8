package manual_test

import (
	"testing"
	"time"
	_ "time/tzdata" // the unit suite needs nothing of the machine

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

type visit struct {
	Page string
	Time time.Time
}

func when(v visit) time.Time { return v.Time }

// The blocks of docs/guides/time.md need no more of these types than a key and a time.
type (
	Reading visit
	Order   visit
)

func (r Reading) Meter() string { return r.Page }
func (o Order) ID() string      { return o.Page }

type Usage struct{}

func newUsage() *Usage { return new(Usage) }

func (*Usage) Take(_ *stream.Context, r Reading, out func(Reading)) error { out(r); return nil }

// sendVisits returns a harness whose input has the six visits of docs/guides/time.md.
func sendVisits[T ~struct {
	Page string
	Time time.Time
}](t *testing.T) (*streamtest.Harness, stream.Stream[T]) {
	h := streamtest.New(t)
	in := streamtest.In[T](h, "visits")
	at := func(second int) time.Time { return time.Date(2026, 1, 1, 12, 0, second, 0, time.UTC) }
	in.Send(T{"/", at(3)}, T{"/a", at(8)}, T{"/", at(64)}, T{"/", at(55)}, T{"/", at(130)}, T{"/a", at(31)})
	return h, in.Stream()
}

// yields finishes a run, and checks how many values a stream has had.
func yields[T any](t *testing.T, h *streamtest.Harness, s stream.Stream[T], want int) {
	t.Helper()
	out := streamtest.Out(h, "out", s)
	h.Finish()
	if got := out.Values(); len(got) != want {
		t.Errorf("got %v, want %d values", got, want)
	}
}

func TestTimeWindows(t *testing.T) {
	h, visits := sendVisits[visit](t)
	timed := stream.AssignTime(visits, "clock", when, 10*time.Second)
	pages := stream.KeyBy(timed, func(v visit) string { return v.Page })
	counts := stream.Window(pages, stream.Tumbling(time.Minute)).Count("count")
	late := stream.Late[visit](counts)
	yields(t, h, late, 1)
}

func byPage(t *testing.T) (*streamtest.Harness, stream.Keyed[string, visit]) {
	h, visits := sendVisits[visit](t)
	timed := stream.AssignTime(visits, "clock", when, 10*time.Second)
	return h, stream.KeyBy(timed, func(v visit) string { return v.Page })
}

func TestTimeDays(t *testing.T) {
	h, pages := byPage(t)
	york, err := time.LoadLocation("America/New_York")
	counts := stream.Window(pages, stream.Days(york)).DropLate().Count("count") // 8 March 2026 has 23 hours, 1 November 25
	must.Do(t, err)
	yields(t, h, counts, 2)
}

func TestTimeRevisions(t *testing.T) {
	h, pages := byPage(t)
	counts := stream.Window(pages, stream.Tumbling(time.Minute)).Lateness(2 * time.Minute).DropLate().Count("count")
	now := stream.Revisions(counts)
	yields(t, h, now, 5)
}

func TestTimeDeduplicate(t *testing.T) {
	h, orders := sendVisits[Order](t)
	timed := stream.AssignTime(orders, "clock", func(o Order) time.Time { return o.Time }, 10*time.Second)
	once := stream.KeyBy(timed, Order.ID).Deduplicate("once", 10*time.Minute).DropLate()
	yields(t, h, once, 2)
}

func TestTimeOver(t *testing.T) {
	h, pages := byPage(t)
	recent := stream.AggregateOver(pages, "recent", 5*time.Minute, stream.Count[visit]()).DropLate()
	yields(t, h, recent, 5)
}

func TestTimeSort(t *testing.T) {
	h, readings := sendVisits[Reading](t)
	timed := stream.AssignTime(readings, "clock", func(r Reading) time.Time { return r.Time }, 10*time.Second)
	sorted := stream.KeyBy(timed, Reading.Meter).Sort("sort").DropLate()
	usage := stream.Process("usage", newUsage, stream.OnKeyed(stream.KeyBy(sorted, Reading.Meter), (*Usage).Take))
	yields(t, h, usage, 5)
}

func TestTimeOfProcessing(t *testing.T) {
	h, visits := sendVisits[visit](t)
	pages := stream.KeyBy(visits.ByProcessingTime(), func(v visit) string { return v.Page })
	counts := stream.Window(pages, stream.Tumbling(time.Minute)).Count("count")
	yields(t, h, counts, 2)
}
