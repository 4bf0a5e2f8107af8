package jetstream_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

var errEnough = errors.New("one row is enough")

// oneRow is an emitter that takes one row, and refuses the next.
type oneRow struct {
	row   *tuple.Row
	to    *bolttest.Emitter
	taken bool
}

func (o *oneRow) Row() *tuple.Row          { return o.row.Begin() }
func (o *oneRow) Emit(values ...any) error { return o.Row().Values(values...).Emit() }
func (o *oneRow) On(string) bolt.Emitter   { return o }
func (o *oneRow) Take(row *tuple.Row) error {
	if o.taken {
		return errEnough
	}
	o.taken = true
	return o.to.Take(row)
}

// readOne reads one row of one column, and leaves the position behind it.
func readOne(t testing.TB, s spout.Spout, out *bolttest.Emitter) error {
	t.Helper()
	one := &oneRow{to: out}
	one.row = tuple.NewRow(must.Get(tuple.NewFields("data")), one)
	var err error
	untilSource(t, "a row comes", func() bool {
		if err = s.Next(context.Background(), one); errors.Is(err, spout.ErrIdle) || errors.Is(err, errEnough) {
			err = nil
		}
		return one.taken || err != nil
	})
	return err
}

// openUnder opens a reader of either kind under some rules.
func openUnder[R any](t testing.TB, r rules.Rules, source *jetstream.Source[R]) R {
	t.Helper()
	task, ctx := source.New(), bolttest.NewContext("in", 0, 1)
	ctx.Who.Rules = int(r)
	t.Cleanup(func() { _ = any(task).(io.Closer).Close() })
	must.Do(t, any(task).(spout.Opener).Open(ctx))
	return task
}

// A task goes on from the middle of a message that follows others' messages and holes, under either rules and from one to the other.
func TestLinesOfSubject(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	for i := range 3 {
		publish(t, js, "s.b", 1, 3)
		must.Get(js.Publish(t.Context(), "s.a", fmt.Appendf(nil, "%d\n%d\n%d", 3*i+1, 3*i+2, 3*i+3)))
	}
	must.Do(t, must.Get(js.Stream(t.Context(), "s")).DeleteMsg(t.Context(), 6))
	source := func() *jetstream.Source[spout.Spout] {
		return jetstream.Spout(nc, "s", jetstream.Data).Subjects("s.a").Lines().Ends()
	}
	for _, switchAt := range []int{0, 4, 100} { // after so many lines
		var position []byte
		out := bolttest.NewEmitter("data")
		for err := error(nil); err != io.EOF; {
			under := rules.First
			if len(out.Rows("")) >= switchAt {
				under = rules.Latest
			}
			s := openUnder(t, under, source())
			if position != nil {
				must.Do(t, s.Seek(position))
			}
			if err = readOne(t, s, out); err != io.EOF {
				must.Do(t, err)
			}
			if position = s.Position(nil); position[0] != stored.JetStreamPosition {
				t.Fatalf("position %x under rules %d", position, under)
			}
			must.Do(t, s.(io.Closer).Close())
		}
		wantNumbers(t, out, sequence(1, 9))
	}

	// Release 0.1 named the number behind the message before: here 5, in the middle of message 8.
	position := openUnder(t, rules.First, source()).Position(nil)[:17]
	position[0] = upgrade.FirstPosition
	for _, n := range []uint64{1, 1, 12, 5, 2} { // tasks, start, end, next, offset
		position = binary.AppendUvarint(position, n)
	}
	position = restoredAt(t, source(), position).Position(nil) // a snapshot before anything is read
	out := bolttest.NewEmitter("data")
	if err := read(t, restoredAt(t, source(), position), out, -1); err != io.EOF {
		t.Fatal(err)
	}
	wantNumbers(t, out, sequence(5, 9))
}

func TestLinesHaveIDs(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	must.Get(js.Publish(t.Context(), "s.a", []byte("1\n2\n\n3"), natsjs.WithMsgID("k")))
	must.Get(js.Publish(t.Context(), "s.a", []byte("4\n5")))
	source := func() *jetstream.Source[stream.Reader[jetstream.Message]] {
		return jetstream.Messages(nc, "s").Lines().Ends()
	}
	for under, want := range map[rules.Rules][]string{
		rules.First:  {"k,k", "k,k", "k,k", ",", ","},
		rules.Latest: {"k#0,", "k#2,", "k#5,", ",", ","},
	} {
		var got []string
		r := openUnder(t, under, source())
		untilSource(t, "the input ends", func() bool {
			return r.Next(t.Context(), func(m jetstream.Message) { got = append(got, m.ID+","+m.Header.Get(nats.MsgIdHdr)) }) == io.EOF
		})
		if !slices.Equal(got, want) {
			t.Errorf("rules %d: ids and headers %q, want %q", under, got, want)
		}
	}

	out := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "out", Subjects: []string{"out"}}))
	top := stream.New("lines")
	stream.To(stream.From(top, "in", source()), "out", jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "out"},
		func(m jetstream.Message) jetstream.Message { m.Subject = "out"; return m }))
	must.Get(askback.Run(t.Context(), top))
	if n := must.Get(out.Info(t.Context())).State.Msgs; n != 5 {
		t.Errorf("%d of 5 lines are in the stream", n)
	}
}

// Since holds for messages that come after the source began, and a restored task keeps its time.
func TestSinceInTheFuture(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	source := func(since time.Duration) *jetstream.Source[spout.Spout] {
		return jetstream.Spout(nc, "s", jetstream.Data).Since(time.Now().Add(since))
	}
	first, position := openUnder(t, rules.First, source(time.Hour)), open(t, source(time.Hour), 0, 1).Position(nil)
	publish(t, js, "s.a", 1, 10)
	out := bolttest.NewEmitter("data")
	must.Do(t, read(t, first, out, 10))
	out.Reset()
	s := restoredAt(t, source(-time.Hour), position)
	untilSource(t, "the position is past them", func() bool {
		_ = s.Next(t.Context(), out)
		done, _ := s.(spout.Progresser).Progress()
		return done == 10
	})
	wantNumbers(t, out, nil)
}

// Purge removes nothing for a position at which nothing was read: here that would be all ten messages.
func TestPurgeAtStart(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	publish(t, js, "s.a", 1, 10)
	s, out := open(t, jetstream.Spout(nc, "s", jetstream.Data).From(11).Purge(), 0, 1), bolttest.NewEmitter("data")
	position := s.Position(nil)
	_ = s.Next(t.Context(), out)
	s.(spout.Releaser).Release(position)
	publish(t, js, "s.a", 11, 5000) // several pulls
	must.Do(t, read(t, s, out, 4990))
	if n := must.Get(js.Stream(t.Context(), "s")).CachedInfo().State.Msgs; n != 5000 {
		t.Errorf("%d of 5000 messages are left", n)
	}
}
