package manual_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// Documents that are longer than any record may be are read with kills.
func TestJSONRecordsWithKills(t *testing.T) {
	type Event struct{ N int }
	trail := format.JSON[Event](format.JSONRecords("Records"))
	var text, want strings.Builder
	for n := range 6000 {
		if n%3000 == 0 {
			text.WriteString(`{"Version":[1],"Records":[`)
		}
		fmt.Fprintf(&text, `{"n":%d,"other":"%500s"}%s`, n, "", []string{",", `],"Next":{}}`}[n%3000/2999])
		fmt.Fprintln(&want, n)
	}
	dir, top := t.TempDir(), stream.New("trail")
	must.Do(t, os.WriteFile(dir+"/in", []byte(text.String()), 0o600))
	stream.To(stream.From(top, "in", files.Read(trail, dir+"/in")), "out", files.Sink[Event](dir+"/out", files.Single()))
	must.Get(askback.Run(t.Context(), top, faults.Kill(3, 1), askback.WithMaxRecord(1000)))
	if got := read(t, dir+"/out"); got != want.String() {
		t.Errorf("%d bytes, want %d", len(got), want.Len())
	}
}

// With each source, records in a wrapper are bad ones. The option reads them.
func TestJSONWrappersInAllSources(t *testing.T) {
	type Order struct{ Cents int }
	const record = `{"schema":{},"payload":{"cents":7}}`
	dir, b := t.TempDir(), kafkatest.Fake(t, kafkatest.Options{})
	nc, js := natstest.MakeStream(t, natstest.Serve(t, &server.Options{JetStream: true, StoreDir: t.TempDir()}).ClientURL(), "orders")
	defer nc.Close()
	topic := b.Topic(2)
	for i := range 3 {
		must.Do(t, os.WriteFile(fmt.Sprint(dir, "/", i), []byte(record), 0o600))
		b.Produce(&kgo.Record{Topic: topic, Partition: int32(i % 2), Value: []byte(record)})
		must.Get(js.Publish(t.Context(), "orders", []byte(record)))
	}
	for cents, f := range map[int]format.Format[Order]{
		0: format.JSON[Order](),
		7: format.JSON[Order](format.JSONUnwrap("payload")),
	} {
		for name, source := range map[string]stream.Source[Order]{
			"files":     files.Read(f, dir),
			"kafka":     kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, f, topic),
			"jetstream": jetstream.Read(jetstream.Messages(nc, "orders"), f),
			"webhook":   journal.Webhook("127.0.0.1:0", f),
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			var got []int
			refusal := make(chan string, 1) // the webhook answers the sender, and goes on
			top := stream.New("orders")
			stream.Filter(stream.From(top, "in", source), "got", func(o Order) bool {
				if got = append(got, o.Cents); len(got) == 3 {
					cancel()
				}
				return false
			})
			_, err := askback.Run(ctx, top, askback.WithDir(t.TempDir()), askback.OnEvent(func(e askback.Event) {
				if _, rest, listens := strings.Cut(e.String(), "listens on "); listens {
					go func() { // the run may end before it answers
						if r, err := http.Post("http://"+strings.Fields(rest)[0], "application/json", strings.NewReader(strings.Repeat(record+"\n", 3))); err == nil {
							if answer, _ := io.ReadAll(r.Body); r.StatusCode == http.StatusBadRequest {
								refusal <- string(answer)
								cancel()
							}
							r.Body.Close()
						}
					}()
				}
			}))
			cancel()
			reason := fmt.Sprint(err)
			if len(refusal) > 0 {
				reason = <-refusal
			}
			refused := got == nil && strings.Contains(reason, "format.JSONUnwrap")
			if cents == 0 && !refused || cents > 0 && !slices.Equal(got, []int{cents, cents, cents}) {
				t.Errorf("%s: %v, and %s", name, got, reason)
			}
		}
	}
}

func TestCSVDialectsOfThePage(t *testing.T) {
	type Hit struct {
		Path    string  `csv:"cs-uri-stem"`
		Referer *string `csv:"cs(Referer)"`
	}
	iis := format.CSV[Hit](format.Comment("#"), format.HeaderPrefix("#Fields:"), format.Null("-"), format.Quotes(false))
	export := format.CSV[Hit](format.Columns("cs-uri-stem", "cs(Referer)"),
		format.Separator('\t'), format.Quotes(false), format.BackslashEscapes(true))

	dir, top := t.TempDir(), stream.New("hits")
	const log = "#Version: 1.0\n#Fields: time cs-uri-stem cs(Referer)\n10:15:20 /a\\b -\n10:15:21 /c \"x\n"
	must.Do(t, os.WriteFile(dir+"/in", []byte(strings.Repeat(log, 2000)), 0o600))
	stream.To(stream.From(top, "in", files.Read(iis, dir+"/in")), "out", files.Write(export, dir+"/out", files.Single()))
	must.Get(askback.Run(t.Context(), top, faults.Kill(2, 1)))
	if got := read(t, dir+"/out"); got != strings.Repeat("/a\\\\b\t\\N\n/c\t\"x\n", 2000) {
		t.Errorf("%d bytes: %.100q", len(got), got)
	}
}
