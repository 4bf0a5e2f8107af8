package journal_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

type event struct {
	N    int
	Kind string `json:",omitempty"`
}

func events() *journal.WebhookSource[event] {
	return journal.Webhook("127.0.0.1:0", format.JSON[event]())
}

// A hook is a topology under way that notes the values and dead letters of a source, as text.
type hook struct {
	t       *testing.T
	control *faults.Controller
	drain   chan struct{}
	cancel  func()
	ended   chan struct{}
	err     error

	mu     sync.Mutex
	addr   string
	log    string
	values []string
	ids    map[msgid.ID]string
}

func hookTopology[T any](source stream.Source[T], to stream.Sink[string]) *stream.Topology {
	top := stream.New("hooks")
	values := stream.From(top, "in", source)
	texts := stream.Map(values, "text", func(v T) string { return fmt.Sprint(v) })
	if _, direct := source.(*journal.WebhookSource[T]); direct {
		texts = stream.Merge(texts, stream.Map(stream.DeadLetters[[]byte](values), "dead", func(d stream.Dead[[]byte]) string {
			_, where, _ := strings.Cut(d.ID, ", ")
			return fmt.Sprintf("dead %s: %s", where, d.Value)
		}))
	}
	stream.To(texts, "out", to)
	return top
}

func startHook[T any](t *testing.T, source stream.Source[T], options ...askback.Option) *hook {
	if c := local.Configured(options); c.Server != "" {
		options = append(options, askback.WithKeep())
	} else if c.Dir == "" {
		options = append(options, askback.WithDir(t.TempDir()))
	}
	h := &hook{t: t, drain: make(chan struct{}), ended: make(chan struct{}), ids: map[msgid.ID]string{}}
	ctx, cancel := context.WithCancel(context.Background())
	h.cancel = cancel
	options = append(options, askback.WithLogger(slog.New(slog.NewTextHandler(h, nil))), askback.WithSnapshotEvery(20*time.Millisecond),
		askback.WithDrain(h.drain, 0), faults.Control(func(c *faults.Controller) { h.control = c }))
	go func() {
		defer close(h.ended)
		_, h.err = askback.Run(ctx, hookTopology(source, h), options...)
	}()
	t.Cleanup(h.stop)
	return h
}

func (h *hook) stop() {
	http.DefaultClient.CloseIdleConnections()
	h.cancel()
	<-h.ended
}

// Write takes a line of the log.
func (h *hook) Write(line []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.log += string(line); bytes.Contains(line, []byte("webhook listens")) {
		_, rest, _ := strings.Cut(string(line), "listens on ")
		h.addr, _, _ = strings.Cut(rest, " ")
	}
	return len(line), nil
}

func (h *hook) New() stream.Writer[string] { return &noter{h: h} }

type noter struct {
	h  *hook
	id msgid.ID
}

func (n *noter) Identify(id msgid.ID) { n.id = id }

func (n *noter) Write(_ context.Context, text string) error {
	n.h.mu.Lock()
	defer n.h.mu.Unlock()
	if was, again := n.h.ids[n.id]; !again {
		n.h.ids[n.id], n.h.values = text, append(n.h.values, text)
	} else if was != text {
		n.h.t.Errorf("%v was %s, and is %s", n.id, was, text)
	}
	return nil
}

// until waits for a condition, which is called with the lock.
func (h *hook) until(what string, holds func() bool) {
	h.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(2 * time.Millisecond) {
		h.mu.Lock()
		ok, log := holds(), h.log
		h.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-h.ended:
			h.t.Fatalf("the run has ended before %s: %v", what, h.err)
		default:
		}
		if time.Now().After(end) {
			h.t.Fatalf("waited in vain until %s\n%s", what, log)
		}
	}
}

func (h *hook) url() (url string) {
	h.t.Helper()
	h.until("it listens", func() bool { url = "http://" + h.addr; return h.addr != "" })
	return url
}

// post sends a request, whose answer must have this status and hold this text.
func (h *hook) post(status int, text, body string, headers ...string) {
	h.t.Helper()
	if got, answer := post(h.t, h.url()+"/a/b", body, headers...); got.StatusCode != status || !strings.Contains(answer, text) {
		h.t.Errorf("%.60q %q: %s %s; want %d and %q", body, headers, got.Status, answer, status, text)
	}
}

// finish drains the run, which must have emitted these values in any order. It waits for them, since a drain leaves
// requests to the next run.
func (h *hook) finish(want ...string) {
	h.t.Helper()
	h.until("the values have come", func() bool { return len(h.values) >= len(want) })
	http.DefaultClient.CloseIdleConnections()
	close(h.drain)
	if <-h.ended; h.err != nil {
		h.t.Fatal(h.err)
	}
	if got := slices.Sorted(slices.Values(h.values)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		h.t.Errorf("%d values %.1000s, want %d: %.1000s", len(got), fmt.Sprintf("%q", got), len(want), fmt.Sprintf("%q", want))
	}
}

func (h *hook) kill() {
	h.url() // then the run has begun
	for _, task := range h.control.Plan().Tasks {
		h.control.Kill(task.Alias)
	}
}

func gzipped(text string) string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	_, err := io.WriteString(z, text)
	if err := errors.Join(err, z.Close()); err != nil {
		panic(err)
	}
	return b.String()
}
