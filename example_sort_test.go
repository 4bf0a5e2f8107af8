package askback_test

import (
	"fmt"
	"time"

	"github.com/askback/askback/stream"
)

type meterReading struct {
	Meter string
	At    time.Time
	Total int
}

func (r meterReading) meter() string   { return r.Meter }
func (r meterReading) time() time.Time { return r.At }

// A meterUsage emits by how much each meter has gone up since its reading before.
type meterUsage struct{ totals *stream.State[string, int] }

func (u *meterUsage) Open(c *stream.Context) (err error) {
	u.totals, err = stream.OpenState[string, int](c, "totals")
	return err
}

func (u *meterUsage) take(_ *stream.Context, r meterReading, out func(string)) error {
	total := u.totals.At(r.Meter)
	out(fmt.Sprintf("%s %s +%d", r.At.Format("15:04"), r.Meter, r.Total-*total))
	*total = r.Total
	return nil
}

// Readings come out of order, and one comes twice. The Process gets each once, and those of a meter in the order of time.
func Example_sort() {
	at := func(minute int) time.Time { return time.Date(2026, 1, 1, 12, minute, 0, 0, time.UTC) }

	t := stream.New("meters")
	readings := stream.From(t, "readings", stream.Slice(
		meterReading{"gas", at(2), 15}, meterReading{"gas", at(1), 10}, meterReading{"gas", at(2), 15}, meterReading{"gas", at(3), 17}))
	timed := stream.AssignTime(readings, "clock", meterReading.time, 5*time.Minute)
	once := stream.KeyBy(timed, meterReading.meter).Deduplicate("once", time.Second).DropLate()
	sorted := stream.KeyBy(once, meterReading.meter).Sort("sort").DropLate()
	usage := stream.Process("usage", func() *meterUsage { return new(meterUsage) },
		stream.OnKeyed(stream.KeyBy(sorted, meterReading.meter), (*meterUsage).take))
	printLines(t, usage)
	// Output:
	// 12:01 gas +10
	// 12:02 gas +5
	// 12:03 gas +2
}
