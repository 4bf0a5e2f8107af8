package journal_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// A funcSink is called for each value. It asks for ids as a connector does, so it has a task of its own.
type funcSink[T any] func(context.Context) error

func (f funcSink[T]) New() stream.Writer[T]                { return f }
func (f funcSink[T]) Identify(msgid.ID)                    {}
func (f funcSink[T]) Write(ctx context.Context, _ T) error { return f(ctx) }

// BenchmarkWebhook has 64 senders post to a job with a directory. An operation is a request that has been answered, and
// whose value has reached the sink.
func BenchmarkWebhook(b *testing.B) {
	const senders = 64
	type payment struct{ ID string }
	port := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	addr := port.Addr().String()
	must.Do(b, port.Close())
	var written, next atomic.Int64
	top := stream.New("hooks")
	payments := stream.From(top, "in", journal.Webhook(addr, format.JSON[payment]()))
	stream.To(payments, "out", funcSink[payment](func(context.Context) error {
		written.Add(1)
		return nil
	}))
	ctx, cancel := context.WithCancel(b.Context())
	var job sync.WaitGroup
	defer job.Wait()
	defer cancel()
	dir := b.TempDir()
	job.Go(func() {
		if _, err := askback.Run(ctx, top, askback.WithDir(dir)); ctx.Err() == nil {
			b.Error(err)
		}
	})
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: senders}}
	defer client.CloseIdleConnections()
	send := func(n int64) bool {
		answer, err := client.Post("http://"+addr, "application/json",
			strings.NewReader(fmt.Sprintf(`{"ID":"%0200d"}`, n)))
		if err != nil {
			return false
		}
		_, _ = io.Copy(io.Discard, answer.Body)
		return answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	}
	for !send(0) && !b.Failed() {
		time.Sleep(time.Millisecond)
	}
	b.ResetTimer()
	var all sync.WaitGroup
	for range senders {
		all.Go(func() {
			for n := next.Add(1); n <= int64(b.N) && !b.Failed(); n = next.Add(1) {
				if !send(n) {
					b.Errorf("request %d was not stored", n)
				}
			}
		})
	}
	all.Wait()
	for written.Load() <= int64(b.N) && !b.Failed() {
		time.Sleep(time.Millisecond)
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
}
