package connect_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A lonePosition is an output that takes no notice of its task.
type lonePosition struct {
	mu       sync.Mutex
	position string
	written  func()
}

func (*lonePosition) Encode(_ context.Context, v int64) (int64, error) { return v, nil }

func (o *lonePosition) Claim(context.Context) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.position, nil
}

func (o *lonePosition) Commit(_ context.Context, _ []int64, position string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.position = position
	o.written()
	return nil
}

// The search for positions of further tasks must end.
func TestOnePositionForAllTasksIsRefused(t *testing.T) {
	t.Parallel()
	dir, drain := t.TempDir(), make(chan struct{})
	out := &lonePosition{written: sync.OnceFunc(func() { close(drain) })}
	run := func(name string, options ...askback.Option) error {
		top := stream.New("lone")
		in := stream.From(top, "in", stream.Generate(1<<40, func(i int64) int64 { return i }))
		stream.To(in, name, connect.NewSink(func(bolt.Task) (connect.Output[int64, int64], error) { return out, nil }, connect.SinkOptions{}))
		_, err := askback.Run(t.Context(), top, append(options, askback.WithDir(dir))...)
		return err
	}
	must.Do(t, run("out", askback.WithDrain(drain, 0)))
	if err := run("renamed", askback.WithRenameState("out", "renamed")); !strings.Contains(fmt.Sprint(err), "one position for each") {
		t.Error(err)
	}
}
