package results

import (
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A relay passes events on, and reads rules that it does not use.
type relay struct{}

func (*relay) take(_ *stream.Context, e event, out func(event)) error {
	out(e)
	return nil
}

func (*relay) rule(*stream.Context, string, func(event)) error { return nil }

func (*relay) end(_ *stream.Context, out func(event)) error {
	out(at("end", time.Hour))
	return nil
}

// The events end before the rules do. What a step emits after that is not late for the windows behind it, and keys that
// expire do not wait for the rules.
func TestNothingIsLateWhenOnlyRulesAreLeft(t *testing.T) {
	type events = stream.Stream[event]
	inAnHour := func(key string) event { return at(key, time.Hour) }
	counted := func(k stream.Keyed[string, event]) events {
		return stream.Map(k.Count("keys"), "event", func(e stream.Entry[string, int64]) event { return inAnHour(e.Key) })
	}
	for _, c := range []struct {
		name  string
		onEnd bool
		step  func(stream.Keyed[string, event]) events
		early int // results before the rules end
		want  []string
	}{
		{"ExpireAfter", false, func(k stream.Keyed[string, event]) events { return counted(k.ExpireAfter(time.Hour)) }, 1, []string{"13:00 a 1"}},
		{"Count", false, counted, 0, []string{"13:00 a 1"}},
		{"AllTime", false, func(k stream.Keyed[string, event]) events {
			return stream.Map(stream.Window(k, stream.AllTime()).Count("all"), "event",
				func(r stream.Result[string, int64]) event { return inAnHour(r.Key) })
		}, 0, []string{"13:00 a 1"}},
		{"OnEnd", true, nil, 0, []string{"12:00 a 2", "13:00 end 1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := streamtest.New(t)
			in, rules := streamtest.In[event](h, "in"), streamtest.In[string](h, "rules")
			inputs := []stream.Input[*relay, event]{
				stream.OnKeyed(stream.KeyBy(stream.AssignTime(in.Stream(), "clock", event.when, 0), event.key), (*relay).take),
				stream.On(rules.Stream().Broadcast(), (*relay).rule),
			}
			if c.onEnd {
				inputs = append(inputs, stream.OnEnd((*relay).end))
			}
			s := stream.Process("relay", func() *relay { return new(relay) }, inputs...).TimeBy(event.when)
			if c.step != nil {
				s = c.step(stream.KeyBy(s, event.key)).TimeBy(event.when)
			}
			out := counts(h, stream.Window(stream.KeyBy(s, event.key), stream.Tumbling(time.Minute)).DropLate().Count("count"))
			in.Send(at("a", 0), at("a", time.Second))
			in.Close()
			restore(h)
			if h.Settle(); len(out.Values()) != c.early {
				t.Errorf("results before the rules have ended: %q, want %d", out.Values(), c.early)
			}
			h.Finish()
			same(t, out.Values(), c.want...)
		})
	}
}
