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

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

func allowSchedules(c *jetstream.StreamConfig) { c.AllowMsgSchedules = true }

func keepForAnHour(c *jetstream.StreamConfig) {
	c.AllowMsgSchedules, c.MaxAge = true, time.Hour
	c.Storage = jetstream.MemoryStorage // a file store has a clock of its own
}

// schedule has the server publish to out.d after a time.
func (g *stage) schedule(name any, after time.Duration) {
	due := "@at " + time.Now().Add(after).UTC().Format(time.RFC3339)
	must.Get(g.js.PublishMsg(g.Context(), &nats.Msg{Subject: fmt.Sprint("out.later.", name),
		Header: nats.Header{scheduleHeader: {due}, "Nats-Schedule-Target": {"out.d"}}}))
}

// readAll reads for a minute, and returns the last tokens of the subjects.
func (g *stage) readAll(r stream.Reader[Message]) (got string, err error) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		err = r.Next(g.Context(), func(m Message) { got += strings.TrimPrefix(m.Subject, "out.") })
		if err != nil && !errors.Is(err, spout.ErrIdle) {
			return got, err
		}
	}
	return got, nil
}

// readAndLeave lets a source catch up and stop. It returns readAll for one that resumes there.
func (g *stage) readAndLeave() (resume func() (string, error)) {
	r := begun(g.T, Messages(g.config.Conn, "out"))
	must.Get(g.readAll(r))
	at := taskOf(r).Position(nil)
	check(g, taskOf(r).Close())
	return func() (string, error) {
		check(g, taskOf(r).Seek(at))
		return g.readAll(r)
	}
}

// A source that was away finds holes where schedules were. It fails only if there are more holes than that.
func TestHolesOfSchedules(t *testing.T) {
	const many = searchBatch + 10
	for _, also := range []string{"nothing", "deletion", "replacement"} {
		onStage(t, also, allowSchedules, func(g *stage) {
			g.schedule("before", time.Minute)
			r := begun(g.T, Messages(g.config.Conn, "out"))
			for i := range many {
				g.schedule(i, time.Duration(1+i%3)*time.Minute)
			}
			ack := must.Get(g.js.Publish(g.Context(), "out.a", nil))
			g.schedule("pending", time.Hour)
			switch also {
			case "deletion":
				check(g, g.stream().DeleteMsg(g.Context(), ack.Sequence))
			case "replacement":
				g.schedule("pending", time.Hour)
			}
			time.Sleep(5 * time.Minute)
			got, err := g.readAll(r)
			missing := errors.As(err, new(*MissingError)) && strings.Contains(err.Error(), "schedules")
			switch {
			case also == "nothing" && (err != nil || got != "a"+strings.Repeat("d", many+1)):
				g.Errorf("%d messages %.20q: %v", len(got), got, err)
			case also != "nothing" && !missing:
				g.Errorf("error %v", err)
			}
		})
	}
}

// The source has passed schedules, which end while it is away. Their endings excuse no message that a limit removes.
func TestEndingsHideNoLossByLimits(t *testing.T) {
	for name, limit := range map[string]func(*jetstream.StreamConfig){
		"age":      func(c *jetstream.StreamConfig) { c.MaxAge = time.Hour },
		"messages": func(c *jetstream.StreamConfig) { c.MaxMsgs = 20 },
		"bytes":    func(c *jetstream.StreamConfig) { c.MaxBytes = 4000 },
	} {
		limited := func(c *jetstream.StreamConfig) {
			c.AllowMsgSchedules, c.Storage = true, jetstream.MemoryStorage // a file store has a clock of its own
			limit(c)
		}
		onStage(t, name, limited, func(g *stage) {
			for i := range 3 {
				g.schedule(i, 30*time.Minute)
			}
			must.Get(g.js.Publish(g.Context(), "out.read", nil))
			resume := g.readAndLeave()
			lost := must.Get(g.js.Publish(g.Context(), "out.lost", nil))
			time.Sleep(time.Hour + time.Minute)
			for g.stream().CachedInfo().State.FirstSeq <= lost.Sequence {
				must.Get(g.js.Publish(g.Context(), "out.later", nil))
			}
			if got, err := resume(); !errors.As(err, new(*MissingError)) {
				g.Errorf("messages %.40q, error %v", got, err)
			}
		})
	}
}

// The source knows a newer message than the one that expires, because it stops within a backlog.
func TestEndingHidesNoExpiryInABacklog(t *testing.T) {
	onStage(t, "backlog", keepForAnHour, func(g *stage) {
		g.schedule("passed", 55*time.Minute)
		must.Get(g.js.Publish(g.Context(), "out.read", nil))
		must.Get(g.js.Publish(g.Context(), "out.lost", nil))
		time.Sleep(50 * time.Minute)
		must.Get(g.js.Publish(g.Context(), "out.new", nil))
		r := begun(g.T, Messages(g.config.Conn, "out"))
		var before []byte
		note := func(m Message) {
			if m.Subject == "out.lost" {
				before = taskOf(r).Position(nil)
			}
		}
		for ; before == nil; time.Sleep(time.Millisecond) {
			if err := r.Next(g.Context(), note); !errors.Is(err, spout.ErrIdle) {
				check(g, err)
			}
		}
		check(g, taskOf(r).Close())
		time.Sleep(11 * time.Minute)
		check(g, taskOf(r).Seek(before))
		if got, err := g.readAll(r); !errors.As(err, new(*MissingError)) {
			g.Errorf("messages %q, error %v", got, err)
		}
	})
}

// A message that never expires can be a schedule that ends late, and keeps the stream's front before the hole.
func TestEndingHidesNoExpiryBesideAMessageThatStays(t *testing.T) {
	allowTTL := func(c *jetstream.StreamConfig) {
		keepForAnHour(c)
		c.AllowMsgTTL = true
	}
	for _, stays := range []string{"schedule", "front"} {
		onStage(t, stays, allowTTL, func(g *stage) {
			m := &nats.Msg{Subject: "out.stays", Header: nats.Header{"Nats-TTL": {"never"}}}
			if stays == "schedule" {
				m.Header.Set(scheduleHeader, "@at "+time.Now().Add(90*time.Minute).UTC().Format(time.RFC3339))
				m.Header.Set("Nats-Schedule-Target", "out.d")
			}
			must.Get(g.js.PublishMsg(g.Context(), m))
			g.schedule("passed", 50*time.Minute)
			resume := g.readAndLeave()
			must.Get(g.js.Publish(g.Context(), "out.lost", nil))
			time.Sleep(95 * time.Minute)
			if got, err := resume(); !errors.As(err, new(*MissingError)) {
				g.Errorf("messages %q, error %v", got, err)
			}
		})
	}
}

// A schedule at the front of a stream leaves the same hole as a message that has expired.
func TestScheduleAfterAQuietTime(t *testing.T) {
	limited := func(c *jetstream.StreamConfig) {
		c.AllowMsgSchedules, c.Storage = true, jetstream.MemoryStorage
		c.MaxAge, c.MaxMsgs = time.Hour, 20
	}
	onStage(t, "empty", limited, func(g *stage) {
		must.Get(g.js.Publish(g.Context(), "out.read", nil))
		resume := g.readAndLeave()
		time.Sleep(2 * time.Hour)
		g.schedule("first", time.Minute)
		time.Sleep(2 * time.Minute)
		if got, err := resume(); got != "d" || err != nil {
			g.Errorf("messages %q, error %v", got, err)
		}
	})
}

func TestPurgeCancelsNoSchedule(t *testing.T) {
	for filter, want := range map[string]error{"out.>": ErrUnfit, "out.a": io.EOF} {
		onStage(t, filter, allowSchedules, func(g *stage) {
			g.schedule("pending", time.Hour)
			must.Get(g.js.Publish(g.Context(), "out.a", nil))
			r := begun(g.T, Messages(g.config.Conn, "out").Subjects(filter).Purge().Ends())
			err := spout.ErrIdle
			for ; err == nil || errors.Is(err, spout.ErrIdle); time.Sleep(time.Millisecond) {
				err = r.Next(g.Context(), func(Message) {})
			}
			if !errors.Is(err, want) {
				g.Errorf("error %v, want %v", err, want)
			}
		})
	}
}

// The server copies the headers of a schedule to each of its messages, long after the job that wrote it has ended.
func TestScheduledMessageIsNoOtherJob(t *testing.T) {
	onStage(t, "repeated", allowSchedules, func(g *stage) {
		must.Get(g.js.PublishMsg(g.Context(), &nats.Msg{Subject: "out.later", Header: nats.Header{
			scheduleHeader: {"@every 1m"}, "Nats-Schedule-Target": {"out.d"}, originHeader: {"other"}}}))
		time.Sleep(90 * time.Second)
		if m := must.Get(g.task(0, 1).next(g.Context(), "out.d", 1)); m.seq == 0 || m.header.Get(originHeader) != "" {
			g.Errorf("message %d has the headers %q", m.seq, m.header)
		}
	})
}

func TestMarkerOfTheServerIsNoValue(t *testing.T) {
	expires := func(c *jetstream.StreamConfig) {
		c.MaxAge, c.AllowMsgTTL, c.SubjectDeleteMarkerTTL = time.Minute, true, time.Hour
	}
	onStage(t, "expired", expires, func(g *stage) {
		must.Get(g.js.Publish(g.Context(), "out.a", []byte("1")))
		time.Sleep(90 * time.Second)
		must.Get(g.js.Publish(g.Context(), "out.b", []byte("2")))
		r := Read(Messages(g.config.Conn, "out").Ends(), format.JSON[int]()).New().(*typedReader[int])
		check(g, r.core.Open(taskContext(1)))
		defer func() { check(g, r.core.Close()) }()
		var got []int
		var err error
		for ; err == nil || errors.Is(err, spout.ErrIdle); time.Sleep(time.Millisecond) {
			err = r.Next(g.Context(), func(n int) { got = append(got, n) })
		}
		if fmt.Sprint(got, err) != "[2] EOF" || r.core.next != 4 {
			g.Errorf("%v, %v, before message %d", got, err, r.core.next)
		}
	})
}
