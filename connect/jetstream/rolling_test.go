package jetstream

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// follow calls Next for a simulated time, and returns the numbers of the messages.
func (g *stage) follow(r stream.Reader[Message], d time.Duration) (seqs []uint64, err error) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if err := r.Next(g.Context(), func(m Message) { seqs = append(seqs, m.Seq) }); err != nil && !errors.Is(err, spout.ErrIdle) {
			return seqs, err
		}
	}
	return seqs, nil
}

// The limits of a healthy stream remove messages all the time.
func TestStreamThatRolls(t *testing.T) {
	small := func(c *jetstream.StreamConfig) { c.MaxMsgs = 20 }
	onStage(t, "the oldest go as the source begins", small, func(g *stage) {
		g.others(30)
		source := func() *Source[stream.Reader[Message]] { return Messages(g.config.Conn, "out").Subjects("out.x") }
		twice := source()
		first, late, restored := begun(g.T, twice), begun(g.T, source()), begun(g.T, source())
		check(g, restored.Seek(first.Position(nil)))
		g.others(5)
		if got, err := g.follow(first, time.Second); err != nil || len(got) != 20 || got[0] != 16 {
			g.Errorf("read %v: %v", got, err)
		}
		lost := func(who string, r stream.Reader[Message]) {
			var missing *MissingError
			if got, err := g.follow(r, time.Second); !errors.As(err, &missing) || len(got) > 0 {
				g.Errorf("%s has read %v: %v", who, got, err)
			}
		}
		lost("a task with a position", restored)
		lost("a second incarnation", begun(g.T, twice))
		g.others(20)
		lost("a task that has missed newer messages", late)
	})
	onStage(t, "a burst of other subjects after a quiet time", small, func(g *stage) {
		g.others(1)
		time.Sleep(2 * ample)
		r := begun(g.T, Messages(g.config.Conn, "out").Subjects("out.y"))
		for range 10 {
			_, err := g.follow(r, 50*time.Millisecond)
			check(g, err)
			g.others(5)
		}
		_, err := g.js.Publish(g.Context(), "out.y", nil)
		check(g, err)
		if got, err := g.follow(r, 5*time.Second); err != nil || len(got) != 1 {
			g.Errorf("read %v: %v", got, err)
		}
	})
}

// A task in another process resumes from the position that was stored before the first message left.
func TestSpanIsStoredBeforeOutput(t *testing.T) {
	for name, c := range map[string]struct {
		limit int64
		first uint64
	}{
		"an end":             {0, 1},
		"a front that rolls": {20, 16},
	} {
		onStage(t, name, func(s *jetstream.StreamConfig) { s.MaxMsgs = c.limit }, func(g *stage) {
			open := func() stream.Reader[Message] {
				r := Messages(g.config.Conn, "out").Ends().New()
				g.Cleanup(func() { _ = taskOf(r).Close() })
				ctx := bolttest.NewContext("in", 0, 1)
				ctx.Who.Strategy.Name = strategy.Backtrack.String()
				check(g, taskOf(r).Open(ctx))
				return r
			}
			g.others(30)
			first := open()
			g.others(5)
			for err := error(nil); !errors.Is(err, position.ErrAnchor); time.Sleep(time.Millisecond) {
				err = first.Next(g.Context(), func(m Message) {
					g.Fatalf("message %d leaves before the anchor", m.Seq)
				})
			}
			restored := open()
			check(g, restored.Seek(first.Position(nil)))
			for _, r := range []stream.Reader[Message]{first, restored} {
				var got []uint64
				check(g, untilEnd(g.T, r, func(m Message) { got = append(got, m.Seq) }))
				if len(got) == 0 || got[0] != c.first || got[len(got)-1] != 30 {
					g.Errorf("read %v, want %d to 30", got, c.first)
				}
			}
		})
	}
}
