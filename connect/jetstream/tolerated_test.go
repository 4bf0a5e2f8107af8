package jetstream

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
)

// reading opens a source. The function reads it to its end, and returns the subjects.
func (g *stage) reading(filters ...string) func() (string, error) {
	r := Messages(g.config.Conn, "out").Subjects(filters...).Ends().New().(*messageReader)
	check(g, r.Open(bolttest.NewContext("in", 0, 1)))
	return func() (all string, err error) {
		defer func() { check(g, r.Close()) }()
		for end := time.Now().Add(time.Minute); (err == nil || errors.Is(err, spout.ErrIdle)) && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			err = r.Next(g.Context(), func(m Message) { all += strings.TrimPrefix(m.Subject, "out.") })
		}
		return all, err
	}
}

// A source fails for a message that is lost, and neither for what its stream allows nor for a permission that it can do without.
func TestOnlyALossFailsASource(t *testing.T) {
	for _, loss := range []string{"ttl", "rollup", "deletion"} {
		for _, denied := range [][]string{nil, {"$JS.API.STREAM.MSG.GET.>"}} {
			onStage(t, fmt.Sprint(loss, denied), func(c *jetstream.StreamConfig) { c.AllowMsgTTL, c.AllowRollup = loss == "ttl", loss == "rollup" }, func(g *stage) {
				g.start(denied...)
				for _, subject := range []string{"out.a", "out.b", "out.a"} {
					m := nats.NewMsg(subject)
					if loss == "ttl" && subject == "out.b" {
						m.Header.Set("Nats-TTL", "1m")
					}
					must.Get(g.js.PublishMsg(g.Context(), m))
				}
				for want, filters := range map[string][]string{"aba": nil, "b": {"out.b"}} {
					if got, err := g.reading(filters...)(); got != want || err != io.EOF {
						g.Errorf("read %q, want %q: %v", got, want, err)
					}
				}
				reads := []func() (string, error){g.reading(), g.reading("out.b")}
				switch loss {
				case "ttl":
					time.Sleep(beyond)
				case "rollup":
					must.Get(g.js.PublishMsg(g.Context(), &nats.Msg{Subject: "out.b", Header: nats.Header{"Nats-Rollup": {"sub"}}}))
				default:
					check(g, must.Get(g.js.Stream(g.Context(), "out")).DeleteMsg(g.Context(), 2))
				}
				for _, read := range reads {
					if got, err := read(); !errors.As(err, new(*MissingError)) {
						g.Errorf("after the loss read %q: %v", got, err)
					}
				}
			})
		}
	}
}

func TestSinkTakesWhatTheFirstReleaseTook(t *testing.T) {
	onStage(t, "persist_mode async", func(c *jetstream.StreamConfig) { c.PersistMode = jetstream.AsyncPersistMode }, func(g *stage) {
		g.fails(g.prepare(), "persist_mode async")
		g.rules = rules.Eighth
		g.task(0, 1).write(1, 3)
		g.took(3)
	})
	onStage(t, "a subject that is not UTF-8", nil, func(g *stage) {
		for incarnation := range msgid.Incarnation(2) {
			a := g.task(0, incarnation+1)
			id, _ := a.tuple(1)
			a.Identify(id)
			check(g, errors.Join(a.Write(g.Context(), Message{Subject: "out.\xe4"}), a.Finish(g.Context(), nil)))
			time.Sleep(beyond)
		}
		if got, err := g.reading()(); got != "\xe4" || err != io.EOF {
			g.Errorf("read %q: %v", got, err)
		}
	})
	onStage(t, "no counter: each message named its stream", func(c *jetstream.StreamConfig) { c.AllowMsgCounter = true }, func(g *stage) {
		m := &nats.Msg{Subject: "out.x", Header: nats.Header{"Nats-Incr": {"+1"}}}
		must.Get(g.js.PublishMsg(g.Context(), m))
		if _, err := g.js.PublishMsg(g.Context(), m, jetstream.WithExpectStream("out")); err == nil {
			g.Error("the stream takes the sink's messages, so the sink need not refuse it")
		}
	})
}

// The drain of an upgrade learns how far release 0.1 has published, before any tuple comes.
func TestDrainReachesUnmarkedMessages(t *testing.T) {
	onStage(t, "three channels, one of them unused", nil, func(g *stage) {
		old, want := g.task(0, 1), map[string]int{"a": 50, "b": 70, "c": 0}
		consumed := map[msgid.Channel]msgid.Seq{}
		for input, n := range want {
			old.input = input
			old.writeFirst(1, n)
			g.others(100)
			id, _ := old.tuple(0)
			consumed[id.Channel] = msgid.Seq(n / 2)
		}
		g.rules = rules.First
		written := must.Get(g.task(0, 2, nil).WrittenIDs(gather.WithConsumed(g.Context(), func() map[msgid.Channel]msgid.Seq { return consumed })))
		for c := range consumed {
			if n := want[c.Source.Operator]; written.Contains(msgid.ID{Channel: c, Seq: msgid.Seq(n)}) != (n > 0) {
				g.Errorf("written: %v, want %v", written, want)
			}
		}
	})
}
