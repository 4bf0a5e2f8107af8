package jetstream

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// numbers is a source of the numbers below its own, which then idles.
type numbers byte

func (n numbers) New() stream.Reader[int] { return &counter{limit: byte(n)} }

type counter struct{ next, limit byte }

func (c *counter) Position(dst []byte) []byte { return append(dst, c.next) }
func (c *counter) Seek(at []byte) error       { c.next = at[0]; return nil }

func (c *counter) Next(_ context.Context, out func(int)) error {
	if c.next >= c.limit {
		return spout.ErrIdle
	}
	out(int(c.next))
	c.next++
	return nil
}

// publishUpTo runs a job until it has read the numbers below a limit, and drains it.
func publishUpTo(t *testing.T, c SinkConfig, dir, prefix string, limit numbers, ownIDs bool,
	more ...askback.Option) error {
	top, read := stream.New("copy"), make(chan struct{})
	drain := sync.OnceFunc(func() { close(read) })
	if limit == 0 {
		drain()
	}
	stream.To(stream.Map(stream.From(top, "in", limit), "name", func(n int) string {
		if n == int(limit)-1 {
			drain()
		}
		return fmt.Sprint(prefix, n)
	}), "out", Sink(c, func(s string) (m Message) {
		if m.Data = []byte(s); ownIDs {
			m.ID = s
		}
		return m
	}))
	_, err := askback.Run(t.Context(), top, append(more, askback.WithDir(dir), askback.WithDrain(read, time.Minute))...)
	return err
}

// The log goes back, as in a power cut, and other values get the ids of published ones. The sink fails,
// and its remedy loses none, also if the run with AtLeastOnce ends before the last of those ids.
func TestJetStreamSinkAfterTheLogWentBack(t *testing.T) {
	nc, js := embedded(t)
	c, dir, older, same, again := newStream(t, nc, js, nil), t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	run := func(dir, prefix string, limit numbers) error { return publishUpTo(t, c, dir, prefix, limit, false) }
	check(t, run(dir, "a", 2))
	for _, to := range []string{older, same, again} {
		check(t, os.CopyFS(to, os.DirFS(dir)))
	}
	check(t, run(dir, "a", 4))
	check(t, run(same, "a", 5)) // the same values come again
	if err := run(older, "b", 6); !strings.Contains(fmt.Sprint(err), "declared AtLeastOnce") {
		t.Fatal(err)
	}
	c.AtLeastOnce = true
	check(t, run(again, "b", 3))
	c.AtLeastOnce = false
	check(t, run(again, "b", 6))
	if got, want := strings.Join(messages(t, js, c), " "), "a0 a1 a2 a3 a4 b2 b3 b4 b5"; got != want {
		t.Errorf("the stream has %s, want %s", got, want)
	}
}

// The remedy works more than once, and in a stream whose first messages have expired.
func TestRemedyForAReplayThatDiffers(t *testing.T) {
	nc, js := embedded(t)
	for _, ownIDs := range []bool{false, true} {
		t.Run(fmt.Sprint("own ids ", ownIDs), func(t *testing.T) {
			c, dir := newStream(t, nc, js, func(c *jetstream.StreamConfig) { c.MaxMsgs = 8 }), t.TempDir()
			again := c
			again.AtLeastOnce = true
			check(t, publishUpTo(t, c, dir, "a", 10, ownIDs))
			for _, n := range []numbers{10, 14} {
				lost := t.TempDir()
				check(t, os.CopyFS(lost, os.DirFS(dir)))
				check(t, publishUpTo(t, c, lost, "lost", n+3, ownIDs))
				check(t, publishUpTo(t, again, dir, "a", n+1, ownIDs))
				check(t, publishUpTo(t, c, dir, "a", n+4, ownIDs))
			}
			if got, want := strings.Join(messages(t, js, c), " "), "a13 lost14 lost15 lost16 a14 a15 a16 a17"; got != want {
				t.Errorf("the stream has %s, want %s", got, want)
			}
		})
	}
}

func TestRemedyWithoutAValue(t *testing.T) {
	nc, js := embedded(t)
	c, dir, older := newStream(t, nc, js, nil), t.TempDir(), t.TempDir()
	again := c
	again.AtLeastOnce = true
	check(t, publishUpTo(t, c, dir, "a", 2, false))
	check(t, os.CopyFS(older, os.DirFS(dir)))
	check(t, publishUpTo(t, c, dir, "a", 4, false))
	check(t, publishUpTo(t, again, older, "b", 0, false))
	check(t, publishUpTo(t, c, older, "b", 5, false))
	if got, want := strings.Join(messages(t, js, c), " "), "a0 a1 a2 a3 b2 b3 b4"; got != want {
		t.Errorf("the stream has %s, want %s", got, want)
	}
}
