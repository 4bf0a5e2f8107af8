package results

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
)

type ticket struct{ Key, Tenths int64 }

func (t ticket) when() time.Time { return noon.Add(time.Duration(t.Tenths) * 100 * time.Millisecond) }

// A ticketDesk has a timer or an expiring key for each ticket.
type ticketDesk struct {
	timers *stream.Timers[int64]
	keys   *stream.State[int64, bool]
	open   func(*ticketDesk, *stream.Context) error
}

func (d *ticketDesk) Open(c *stream.Context) error { return d.open(d, c) }

type ticketSink struct{}

func (ticketSink) New() stream.Writer[int64]          { return ticketSink{} }
func (ticketSink) Write(context.Context, int64) error { return nil }

// benchmarkTickets runs n and 10n tickets, in order and shuffled. All are open at once, for the bound is long. Then each
// comes once more, and at last two values move event time past them.
func benchmarkTickets(b *testing.B, open func(*ticketDesk, *stream.Context) error, take func(d *ticketDesk, t ticket, again bool)) {
	for _, order := range []string{"ordered", "shuffled"} {
		for _, n := range []int64{50_000, 500_000} {
			b.Run(fmt.Sprintf("%s/n=%d", order, n), func(b *testing.B) {
				for b.Loop() {
					top := stream.New("tickets")
					in := stream.From(top, "in", stream.Generate(2*n+2, func(i int64) ticket {
						switch {
						case i >= 2*n:
							return ticket{i, 10_000_000}
						case order == "shuffled":
							return ticket{i, i * 7919 % n}
						}
						return ticket{i, i % n}
					}))
					timed := stream.AssignTime(in, "clock", ticket.when, 48*time.Hour)
					stream.To(stream.Process("desk", func() *ticketDesk { return &ticketDesk{open: open} },
						stream.On(timed, func(d *ticketDesk, _ *stream.Context, t ticket, _ func(int64)) error {
							take(d, ticket{t.Key % n, t.Tenths}, t.Key >= n)
							return nil
						})), "out", ticketSink{})
					if _, err := askback.Run(b.Context(), top); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// A third of the timers is deleted, a third is set anew, and a third stays.
func BenchmarkOpenTimers(b *testing.B) {
	benchmarkTickets(b, func(d *ticketDesk, c *stream.Context) (err error) {
		d.timers, err = stream.OpenTimers(c, "timers", func(_ *stream.Context, key int64, _ time.Time, out func(int64)) error {
			out(key)
			return nil
		})
		return err
	}, func(d *ticketDesk, t ticket, again bool) {
		switch {
		case !again:
			d.timers.Set(t.Key, t.when())
		case t.Key%3 == 0:
			d.timers.Delete(t.Key)
		case t.Key%3 == 1:
			d.timers.Set(t.Key, t.when().Add(time.Minute))
		}
	})
}

func BenchmarkExpiringKeys(b *testing.B) {
	benchmarkTickets(b, func(d *ticketDesk, c *stream.Context) (err error) {
		d.keys, err = stream.OpenExpiringState[int64, bool](c, "keys", time.Minute)
		return err
	}, func(d *ticketDesk, t ticket, again bool) {
		if again && t.Key%3 == 0 {
			d.keys.Delete(t.Key)
		} else {
			d.keys.Put(t.Key, true)
		}
	})
}
