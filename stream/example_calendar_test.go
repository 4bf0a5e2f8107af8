package stream_test

import (
	"fmt"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// On 8 March 2026 the clocks of New York skip an hour.
func ExampleDays() {
	type reading struct{ At time.Time }
	york, err := time.LoadLocation("America/New_York")
	if err != nil {
		panic(err)
	}
	h := streamtest.New(new(testing.T))
	readings := streamtest.In[reading](h, "readings")
	timed := stream.AssignTime(readings.Stream(), "clock", func(r reading) time.Time { return r.At }, 0)
	out := streamtest.Out(h, "out", stream.WindowAll(timed, stream.Days(york)).DropLate().Count("count"))

	for hour := range 47 {
		readings.Send(reading{time.Date(2026, 3, 7, 5+hour, 0, 0, 0, time.UTC)})
	}
	h.Finish()
	for _, day := range out.Values() {
		fmt.Println(day.Start.Format("2 January 15:04 -07:00"), day.Value)
	}
	// Output:
	// 7 March 00:00 -05:00 24
	// 8 March 00:00 -05:00 23
}
