package jetstream_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/stream"
)

// BenchmarkPublish runs a job with default settings that publishes messages of 100 bytes; an op is a message.
func BenchmarkPublish(b *testing.B) {
	data := []byte(strings.Repeat("x", 100))
	for _, c := range []struct{ subjects, tasks int }{{1, 1}, {1000, 1}, {1000, 2}, {8, 2}} {
		b.Run(fmt.Sprintf("subjects=%d,tasks=%d", c.subjects, c.tasks), func(b *testing.B) {
			nc, _ := fixture(b, nil)
			subjects := make([]string, c.subjects)
			for i := range subjects {
				subjects[i] = fmt.Sprint("s.", i)
			}
			sink := jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "s"}, func(n int64) jetstream.Message {
				return jetstream.Message{Subject: subjects[int(n)%len(subjects)], Data: data}
			})
			top := stream.New("publish")
			numbers := stream.From(top, "in", stream.Generate(int64(b.N), func(n int64) int64 { return n })).Parallel(1)
			stream.To(numbers, "out", sink).Parallel(c.tasks)
			b.ResetTimer()
			if _, err := askback.Run(b.Context(), top); err != nil {
				b.Fatal(err)
			}
		})
	}
}
