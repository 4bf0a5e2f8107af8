//go:build !format1 && !format2 && !format3 && !format4 && !format5

package scenario

import (
	"hash/crc32"
	"strings"
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// large has so much state in memory, of sessions and timers, that format 6 keeps it in files.
var large = Scenario{Shape: "large", Build: buildLarge, Got: Published, Want: wantLarge, Files: true}

func init() { All = append(All, under(large, strategy.Backtrack)...) }

// A session or a timer lasts for 1,500 events, which have more than 16 MiB.
const lasting = 150 * time.Second

func (v event) bulk() string { return strings.Repeat(v.User, 4000) }
func (v event) pair() int64  { return v.N / 2 }

func digest(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

var bulks = stream.Aggregation[event, string, uint32]{
	Add:    func(acc *string, v event) { *acc += v.bulk() },
	Merge:  func(into, from *string) { *into += *from },
	Result: func(acc *string) uint32 { return digest(*acc) },
}

// A hoarder keeps the bulk of each pair of events until a timer fires.
type hoarder struct {
	kept   *stream.State[int64, string]
	timers *stream.Timers[int64]
}

func (h *hoarder) Open(c *stream.Context) (err error) {
	if h.kept, err = stream.OpenState[int64, string](c, "kept"); err == nil {
		h.timers, err = stream.OpenTimers(c, "timers", h.fire)
	}
	return err
}

func (h *hoarder) take(_ *stream.Context, v event, _ func(string)) error {
	*h.kept.At(v.pair()) += v.bulk()
	h.timers.Set(v.pair(), v.At.Add(lasting))
	return nil
}

func (h *hoarder) fire(_ *stream.Context, pair int64, at time.Time, out func(string)) error {
	text, _ := h.kept.Get(pair)
	h.kept.Delete(pair)
	out(line("timer", pair, at.UTC(), digest(text)))
	return nil
}

func buildLarge(e *Env) topology.Topology {
	t := stream.New("large")
	pairs := stream.KeyBy(stream.AssignTime(e.events(t, "events", stream.Generate(e.Size, eventOf)), "time", event.time, time.Second), event.pair)
	sessions := stream.AggregateWindow(stream.Window(pairs, stream.Sessions(lasting)).DropLate(), "sessions", bulks)
	e.write(
		stream.Map(sessions, "sessions-line", func(r stream.Result[int64, uint32]) string { return line("session", r.Key, r.End.UTC(), r.Value) }),
		stream.Process("hoard", func() *hoarder { return new(hoarder) }, stream.OnKeyed(pairs, (*hoarder).take)),
	)
	return t
}

func wantLarge(size int64) (want []string) {
	for pair, of := range group(eventsOf(size), event.pair) {
		end, sum := of[1].At.Add(lasting).UTC(), digest(of[0].bulk()+of[1].bulk())
		want = append(want, line("session", pair, end, sum), line("timer", pair, end, sum))
	}
	return want
}
