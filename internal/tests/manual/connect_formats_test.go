//go:build unix

package manual_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/protobuf"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// Each format goes through Kafka and through files. Drop is declared everywhere, and each end finds
// the registry unwilling at first: that must cost no value.
func TestFormatsThroughConnectors(t *testing.T) {
	type Row struct {
		Text  string
		Price float64
	}
	row, ofRow := func(s string) Row { return Row{s, 12.345} }, func(r Row) string { return fmt.Sprint(r) }
	text := (*wrapperspb.StringValue).GetValue
	through(t, "csv", row, ofRow, func(format.Registry) format.Format[Row] {
		return format.CSV[Row](format.Columns("text", "price"))
	})
	through(t, "avro", row, ofRow, func(r format.Registry) format.Format[Row] {
		r.Subject, r.Register = "rows", true
		return avro.Registered[Row](r, "")
	})
	through(t, "protobuf", wrapperspb.String, text, func(format.Registry) format.Format[*wrapperspb.StringValue] {
		return protobuf.Plain[*wrapperspb.StringValue]()
	})
	through(t, "registered protobuf", wrapperspb.String, text, protobuf.Registered[*wrapperspb.StringValue])
}

func through[T any](t *testing.T, name string, value func(string) T, show func(T) string, f func(format.Registry) format.Format[T]) {
	texts := []string{"", "a", "two\r\nlines, \"quoted\"", "=1", "Total"} // the first is an empty message, and no tombstone
	for _, connector := range []string{"kafka", "files"} {
		t.Run(name+"/"+connector, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			fake := srfake.New()
			defer fake.Close()
			fake.SeedSchema("texts", 1, 1, sr.Schema{Type: sr.TypeProtobuf, Schema: "message Other {} message StringValue { string value = 1; }"})
			var refuse atomic.Int32
			fake.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				status := int(refuse.Swap(0))
				if status != 0 {
					http.Error(w, fmt.Sprintf(`{"error_code":%d03}`, status), status)
				}
				return status != 0
			})
			registry, dir := format.Registry{URL: fake.URL(), Subject: "texts"}, t.TempDir()
			var sink stream.Sink[T] = files.Write(f(registry), filepath.Join(dir, "part"))
			var source stream.Source[T] = files.Read(f(registry), filepath.Join(dir, "part*"))
			if connector == "kafka" {
				b := kafkatest.Fake(t, kafkatest.Options{})
				cluster, topic := kafka.Config{Brokers: []string{b.Addr}}, b.Topic(1)
				sink, source = kafka.Sink(cluster, f(registry), topic), kafka.Source(cluster, f(registry), topic).Bounded()
			}

			refuse.Store(http.StatusTooManyRequests)
			top := stream.New("write")
			stream.To(stream.Map(stream.From(top, "in", stream.Slice(texts...)), "value", value), "out", sink).Drop()
			must.Get(askback.Run(ctx, top))

			refuse.Store(http.StatusNotFound) // 40403, as from a replica that lags
			top = stream.New("read")
			var got, want []string
			stream.Filter(stream.From(top, "in", source).Drop(), "got", func(v T) bool { got = append(got, show(v)); return false })
			must.Get(askback.Run(ctx, top))
			for _, s := range texts {
				want = append(want, show(value(s)))
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
