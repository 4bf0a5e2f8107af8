package jobs

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// The file ends with half a line, so its source always has a lag.
func TestReadyAfterEachStart(t *testing.T) {
	dir := t.TempDir()
	log := must.Get(os.Create(filepath.Join(dir, "log")))
	defer log.Close()
	for start := range int64(3) {
		must.Get(log.WriteString("\n" + strings.Repeat("a\n", 50_000) + "half"))
		top := stream.New("lines")
		lines := stream.From(top, "in", files.Follow(format.Text(), log.Name()))
		stream.KeyBy(lines, func(line string) string { return line }).Count("count").Parallel(1 + int(start)/2)
		s := servedServe(t, top, askback.WithDir(filepath.Join(dir, "store")))
		must.Do(t, s.Ready(patient(t)))
		has(t, askback.Values[string, int64](&s.Job, "count"), "a", 50_000*(start+1))
		s.stop(t)
	}
}

// A start holds its sources for a moment. A reader that cannot tell its lag has not read its input by then.
func TestReadyAfterAHold(t *testing.T) {
	server := askback.WithServer(serveJetStream(t, 1<<30))
	for start := range 40 {
		top := stream.New("held")
		in := feed[string]{values: slices.Repeat([]string{"a"}, start+1), read: new(atomic.Bool)}
		stream.KeyBy(stream.From(top, "in", in), func(line string) string { return line }).Count("count")
		s := servedServe(t, top, server, askback.WithKeep())
		must.Do(t, s.Ready(patient(t)))
		hasCount(t, s, int64(start+1))
		s.stop(t)
	}
}

// A wrapper hides all methods of its reader but those that each has.
type wrapper struct{ stream.Source[string] }

func (w wrapper) New() stream.Reader[string] {
	type opener interface {
		stream.Reader[string]
		spout.Opener
		io.Closer
	}
	return struct{ opener }{w.Source.New().(opener)}
}

func TestReadyThroughWrapper(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	must.Do(t, os.WriteFile(log, []byte(strings.Repeat("a\n", 200_000)), 0o600))
	top := stream.New("wrapped")
	lines := stream.From(top, "in", wrapper{files.Follow(format.Text(), log)})
	stream.KeyBy(lines, func(line string) string { return line }).Count("count")
	s := servedServe(t, top)
	must.Do(t, s.Ready(patient(t)))
	hasCount(t, s, 200_000)
}

// The files of a folder are not read before they have settled.
func TestReadyWithFolder(t *testing.T) {
	folder, store := t.TempDir(), t.TempDir()
	for start := range int64(3) {
		top := stream.New("folder")
		lines := stream.From(top, "in", files.Watch(format.Text(), folder).Settle(100*time.Millisecond))
		stream.KeyBy(lines, func(line string) string { return line }).Count("count")
		s := servedServe(t, top, askback.WithDir(store))
		must.Do(t, s.Ready(patient(t)))
		hasCount(t, s, 1000*start)
		s.stop(t)
		name := fmt.Sprint("file-", start)
		must.Do(t, os.WriteFile(filepath.Join(folder, name), []byte(name+"\n"+strings.Repeat("a\n", 1000)), 0o600))
	}
}

// hasCount checks how often step "count" has had the key "a".
func hasCount(t *testing.T, s *servedService, want int64) {
	t.Helper()
	got, _, err := askback.Values[string, int64](&s.Job, "count").Get(patient(t), "a")
	if err != nil || got != want {
		t.Errorf("the count is %d (%v), want %d", got, err, want)
	}
}

// The stream is empty at first.
func TestReadyWithJetStream(t *testing.T) {
	options := &server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir()}
	nc, js := natstest.MakeStream(t, natstest.Serve(t, options).ClientURL(), "in")
	defer nc.Close()
	dir := t.TempDir()
	for start := range int64(3) {
		top := stream.New("messages")
		texts := stream.From(top, "in", jetstream.Read(jetstream.Messages(nc, "in"), format.Text())).Parallel(2)
		stream.KeyBy(texts, func(s string) string { return s }).Count("count")
		s := servedServe(t, top, askback.WithDir(dir))
		must.Do(t, s.Ready(patient(t)))
		hasCount(t, s, 3000*start)
		s.stop(t)
		for range 3000 {
			must.Get(js.PublishAsync("in", []byte("a")))
		}
		<-js.PublishAsyncComplete()
	}

	// A spout within another one answers for that.
	b := topology.New("spout")
	read := new(atomic.Int64)
	shut := func(spout.Spout, int) bool { return false }
	b.Spout("in", spout.Gate(jetstream.Spout(nc, "in", jetstream.Data), shut)).Fields("data")
	b.Bolt("count", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		read.Add(1)
		return nil
	})).Global("in")
	var job askback.Job
	stop := routine.Start(t.Context(), func(ctx context.Context) { _, _ = askback.Run(ctx, b, askback.WithJob(&job)) })
	defer stop()
	must.Do(t, job.Ready(patient(t)))
	if n := read.Load(); n != 9000 {
		t.Errorf("the job is ready after %d messages, want 9000", n)
	}
}
