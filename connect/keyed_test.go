package connect_test

import (
	"context"
	"sync"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
)

// An ownerOutput notes which task has written each key.
type ownerOutput struct {
	t      *testing.T
	task   bolt.Task
	owners *sync.Map
}

func (ownerOutput) Claim(context.Context) (string, error)            { return "", nil }
func (ownerOutput) Encode(_ context.Context, v int64) (int64, error) { return v, nil }

func (o ownerOutput) Commit(_ context.Context, keys []int64, _ string) error {
	for _, key := range keys {
		if owner, _ := o.owners.LoadOrStore(key, o.task.Alias); owner != o.task.Alias {
			o.t.Errorf("key %d is written by %v and %v", key, owner, o.task.Alias)
			break
		}
	}
	return nil
}

func TestKeyedSinkHasOneTaskForAKey(t *testing.T) {
	top, owners := stream.New("keyed"), new(sync.Map)
	open := func(task bolt.Task) (connect.Output[int64, int64], error) { return ownerOutput{t, task, owners}, nil }
	sink := connect.NewKeyedSink(open, func(dst []byte, v int64) []byte { return append(dst, byte(v)) }, connect.SinkOptions{})
	stream.To(stream.From(top, "in", stream.Generate(1000, func(i int64) int64 { return i % 7 })).Parallel(3), "out", sink)
	if _, err := askback.Run(t.Context(), top); err != nil {
		t.Fatal(err)
	}
}
