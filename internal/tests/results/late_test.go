package results

import (
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func TestPartlyLateValuesAreLate(t *testing.T) {
	const m = time.Minute
	hopping, sessions := stream.Hopping(10*m, 5*m), stream.Sessions(10*m)
	for name, c := range map[string]struct {
		windows stream.Windows
		early   bool
		last    event
		late    int
	}{
		"hopping":            {hopping, false, at("a", 14*m), 1},
		"with revisions":     {hopping, true, at("a", 14*m), 1},
		"in open hops":       {hopping, false, at("a", 15*m), 0},
		"overlapping":        {sessions, false, at("a", 9*m), 1},
		"extending backward": {sessions, false, at("b", 5*m), 1},
		"in an open session": {sessions, false, at("b", 9*m), 0},
	} {
		t.Run(name, func(t *testing.T) {
			h := streamtest.New(t)
			in, timed := clockedIn(h, "in", 0)
			windows := stream.Window(stream.KeyBy(timed, event.key), c.windows)
			if c.early {
				windows = windows.Early(m)
			}
			results := windows.Count("count")
			late := streamtest.Out(h, "late", stream.Late[event](results))
			in.Send(at("a", 0), at("a", 4*m), at("b", 6*m), at("b", 15*m), c.last)
			h.Finish()
			if len(late.Values()) != c.late || h.Late() != uint64(c.late) {
				t.Errorf("late values %v, and %d counted; want %d", late.Values(), h.Late(), c.late)
			}
		})
	}
}

func TestDeduplicateReportsWhatItCannotJudge(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in, timed := clockedIn(h, "in", 0)
		once := stream.KeyBy(timed, event.key).Deduplicate("once", time.Hour)
		passed := streamtest.Out(h, "out", stream.Map(once, "key", event.key))
		late := streamtest.Out(h, "late", stream.Map(stream.Late[event](once), "late-key", event.key))
		in.Send(at("forgotten", 0), at("known", 90*time.Minute), at("last", 2*time.Hour))
		in.Send(at("forgotten", 0), at("known", 90*time.Minute), at("new", time.Hour))
		h.Finish()
		wantLines(t, passed.Values(), "forgotten", "known", "last")
		wantLines(t, late.Values(), "forgotten", "new")
	})
}

func TestTimestampAheadOfTheClock(t *testing.T) {
	for _, simulates := range []bool{false, true} {
		h := streamtest.New(t, streamtest.WithTime(noon.Add(time.Minute)))
		in, timed := clockedIn(h, "in", 0)
		if simulates {
			timed.MaxAhead(2 * time.Hour)
		}
		out := counts(h, idleMinutes(timed).Count("count"))
		in.Send(at("a", 0), at("a", time.Second), at("b", time.Hour), at("b", time.Hour), at("a", 2*time.Second))
		in.Send(at("a", 2*time.Minute))
		h.Settle()
		want := "12:00 a 3"
		if simulates {
			want = "12:00 a 2"
		}
		wantLines(t, out.Values(), want)
	}
}
