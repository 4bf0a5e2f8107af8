package jetstream_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// valuesOf runs a source to its end, and returns its values.
func valuesOf[T any](t *testing.T, source stream.Source[T]) (values []T, err error) {
	top := stream.New("all")
	stream.ForEach(stream.From(top, "in", source), "out", func(_ context.Context, v T) error {
		values = append(values, v)
		return nil
	})
	_, err = askback.Run(t.Context(), top)
	return values, err
}

// textsOf returns the data of the messages of a source, with spaces between.
func textsOf(t *testing.T, messages *jetstream.Source[stream.Reader[jetstream.Message]]) string {
	t.Helper()
	texts, err := valuesOf(t, jetstream.Read(messages.Ends(), format.Text()))
	must.Do(t, err)
	return strings.Join(texts, " ")
}

func TestIDsOfMessagesThatArePassedOn(t *testing.T) {
	type message = jetstream.Message
	for name, c := range map[string]struct {
		lines bool
		edit  func(m *message)
		want  string
	}{
		"as read":      {false, func(*message) {}, "a a b b"},
		"lines":        {true, func(*message) {}, "a a b b"},
		"other header": {false, func(m *message) { m.Header = nil }, "a a b b"},
		"its own id":   {false, func(m *message) { *m = message{Subject: m.Subject, ID: m.ID} }, ""},
		"another id":   {false, func(m *message) { m.ID += "-again" }, "a b"},
		"id of a line": {true, func(m *message) { m.ID = "mine#1" }, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			nc, js := fixture(t, nil)
			for _, text := range []string{"a", "b"} {
				must.Get(js.Publish(t.Context(), "s.failed", []byte(text), natsjs.WithMsgID(text)))
			}
			source := jetstream.Messages(nc, "s").Subjects("s.failed").Ends()
			if c.lines {
				source.Lines()
			}
			top := stream.New("retry")
			twice := stream.FlatMap(stream.From(top, "in", source), "twice", func(m message, out func(message)) {
				out(m)
				out(m)
			})
			config := jetstream.SinkConfig{Conn: nc, Stream: "s"}
			stream.To(twice, "out", jetstream.Sink(config, func(m message) message {
				m.Subject = "s.again"
				c.edit(&m)
				return m
			}))
			_, err := askback.Run(t.Context(), top)
			refused := strings.Contains(fmt.Sprint(err), "Message.ID")
			if refused != (c.want == "") || err != nil && !refused {
				t.Errorf("error %v", err)
			}
			if got := textsOf(t, jetstream.Messages(nc, "s").Subjects("s.again")); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// The sink cannot tell whether the ID of a message without its header is the user's own.
func TestCopiesWithoutTheirHeader(t *testing.T) {
	type message = jetstream.Message
	for name, c := range map[string]struct {
		edit func(m *message, n string)
		want string // "": the job fails
	}{
		"subjects": {func(m *message, n string) { m.Subject, m.Header = "s.to"+n, nil }, ""},
		"headers":  {func(m *message, n string) { m.Header = nats.Header{"Copy": {n}} }, ""},
		"pieces":   {func(m *message, n string) { m.Header, m.Data = nats.Header{"A": {"b"}}, []byte(n) }, ""},
		"no id":    {func(m *message, n string) { m.Header, m.ID = nats.Header{"Copy": {n}}, "" }, "a a b b"},
		"no seq":   {func(m *message, n string) { m.Header, m.Seq = nats.Header{"Copy": {n}}, 0 }, "a b"},
		"own id":   {func(m *message, _ string) { m.Header, m.ID = nats.Header{"A": {"b"}}, "mine" }, "a"},
		"records":  {func(m *message, n string) { m.Header, m.ID, m.Data = nil, "mine", []byte(n) }, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			nc, js := fixture(t, nil)
			must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "in"}))
			for _, text := range []string{"a", "b"} {
				must.Get(js.Publish(t.Context(), "in", []byte(text), natsjs.WithMsgID(text)))
			}
			top := stream.New("copy")
			read := stream.From(top, "in", jetstream.Messages(nc, "in").Ends())
			copies := stream.FlatMap(read, "copies", func(m message, out func(message)) {
				for _, n := range []string{"0", "1"} {
					made := m
					made.Subject = "s.to"
					c.edit(&made, n)
					out(made)
				}
			})
			sink := jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "s"}, func(m message) message { return m })
			stream.To(copies, "out", sink).Parallel(2)
			_, err := askback.Run(t.Context(), top)
			got := textsOf(t, jetstream.Messages(nc, "s"))
			if c.want == "" && !strings.Contains(fmt.Sprint(err), "set Seq to 0") {
				t.Errorf("got %q and the error %v", got, err)
			}
			if c.want != "" && (err != nil || got != c.want) {
				t.Errorf("got %q and the error %v, want %q", got, err, c.want)
			}
		})
	}
}

func TestFilterThatSelectsNothing(t *testing.T) {
	nc, js := fixture(t, nil)
	publish(t, js, "s.a", 1, 1)
	_, err := valuesOf(t, jetstream.Messages(nc, "s").Subjects("s.a", "S.b").Ends())
	if err == nil || !strings.Contains(err.Error(), `filter "S.b"`) {
		t.Errorf("a misspelt filter: %v", err)
	}
	must.Get(js.UpdateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"t.*"}}))
	if got := textsOf(t, jetstream.Messages(nc, "s").Subjects("s.a", "*.b")); got != "1" {
		t.Errorf("a former subject has %q", got)
	}
}

func TestMarkersOfABucketAreNoValues(t *testing.T) {
	nc, js := fixture(t, nil)
	bucket := must.Get(js.CreateKeyValue(t.Context(), natsjs.KeyValueConfig{Bucket: "b", History: 5}))
	must.Get(bucket.PutString(t.Context(), "k", "1"))
	must.Do(t, bucket.Delete(t.Context(), "k"))
	must.Do(t, bucket.Purge(t.Context(), "other"))
	must.Get(bucket.PutString(t.Context(), "k", "2"))
	if got := textsOf(t, jetstream.Messages(nc, "KV_b").AllowGaps()); got != "1 2" {
		t.Errorf("values %q", got)
	}
	rows := bolttest.NewEmitter("data")
	spout := open(t, jetstream.Spout(nc, "KV_b", jetstream.Data).AllowGaps().Ends(), 0, 1)
	if err := read(t, spout, rows, -1); err != io.EOF {
		t.Fatal(err)
	}
	messages := must.Get(valuesOf(t, jetstream.Messages(nc, "KV_b").AllowGaps().Ends()))
	if n := len(rows.Encoded("")); n != 2 || len(messages) != 4 {
		t.Errorf("%d rows and %d messages, want 2 and 4", n, len(messages))
	}
}

// The sink sets schedules on messages that it has read, and the source emits each of them once, when it is due.
func TestSchedulesAreWrittenAndRead(t *testing.T) {
	nc, js := fixture(t, func(c *natsjs.StreamConfig) { c.AllowMsgSchedules = true })
	publish(t, js, "s.new", 1, 3)
	top := stream.New("delay")
	in := stream.From(top, "in", jetstream.Messages(nc, "s").Subjects("s.new").Ends())
	config := jetstream.SinkConfig{Conn: nc, Stream: "s"}
	stream.To(in, "out", jetstream.Sink(config, func(m jetstream.Message) jetstream.Message {
		due := "@at 2000-01-01T00:00:00Z"
		if m.Seq == 3 {
			due = "@at 2200-01-01T00:00:00Z"
		}
		m.Subject = fmt.Sprint("s.later.", m.Seq)
		m.Header = nats.Header{"Nats-Schedule": {due}, "Nats-Schedule-Target": {"s.due"}}
		return m
	}))
	must.Get(askback.Run(t.Context(), top))
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		state := must.Get(js.Stream(t.Context(), "s")).CachedInfo().State
		if state.LastSeq == 8 && state.Msgs == 6 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("two schedules have not ended: %+v", state)
		}
	}
	if got := textsOf(t, jetstream.Messages(nc, "s")); got != "1 2 3 1 2" {
		t.Errorf("got %q", got)
	}
}

func TestStreamOfAnotherAccount(t *testing.T) {
	for _, domain := range []string{"", "domain: hub"} {
		t.Run(domain, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "nats.conf")
			must.Do(t, os.WriteFile(file, fmt.Appendf(nil, `listen: "127.0.0.1:-1"
jetstream { store_dir: %q
  %s }
accounts {
  DATA { jetstream: enabled, users: [{user: data, password: a}]
    exports: [{service: "$JS.API.>", response_type: stream}, {service: "out.>"}] }
  APP { users: [{user: app, password: b}], imports: [
    {service: {account: DATA, subject: "$JS.API.>"}, to: "$JS.data.API.>"}
    {service: {account: DATA, subject: "out.>"}}
  ] }
}`, dir, domain), 0o600))
			server := natstest.Configured(t, file)
			natstest.Ready(t, server)
			_, js := connect(t, strings.Replace(server.ClientURL(), "//", "//data:a@", 1))
			must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "OUT", Subjects: []string{"out.>"}}))
			nc, _ := connect(t, strings.Replace(server.ClientURL(), "//", "//app:b@", 1))

			want := []string{"a", "", "b", "", "c"}
			top := stream.New("across")
			c := jetstream.SinkConfig{Conn: nc, Stream: "OUT", Subject: "out.x", Domain: "data"}
			stream.To(stream.From(top, "in", stream.Slice(want...)), "out", jetstream.Write(c, format.Text()))
			must.Get(askback.Run(t.Context(), top))
			publish(t, js, "out.y", 1, 1)
			got := textsOf(t, jetstream.Messages(nc, "OUT").Domain("data").Subjects("out.x", "out.*"))
			if want = append(want, "1"); !slices.Equal(strings.Split(got, " "), want) {
				t.Errorf("got %q, want %q", got, want)
			}
			for _, m := range must.Get(valuesOf(t, jetstream.Messages(nc, "OUT").Domain("data").From(6).Ends())) {
				if m.Subject != "out.y" || m.Header != nil {
					t.Errorf("subject %s and headers %q, want out.y and none", m.Subject, m.Header)
				}
			}
		})
	}
}
