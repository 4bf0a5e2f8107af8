package connect_test

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/faults"
)

type edition struct {
	Offset int64
	Number uint32
}

func (e edition) At() int64           { return e.Offset }
func (e edition) Fingerprint() uint32 { return e.Number }

// editions is an input that is written anew, with as many records, whenever it is opened.
type editions struct{ opened atomic.Uint32 }

func (*editions) List(context.Context, connect.Known[edition]) (connect.Listing[edition], error) {
	return connect.Listing[edition]{Final: true, Partitions: []connect.Partition[edition]{{Name: "book", End: 200_000}}}, nil
}

func (e *editions) Open(_ context.Context, _ string, at edition) (connect.Reader[tick, edition], error) {
	return &edition{at.Offset, e.opened.Add(1)}, nil
}

func (e *edition) Read(_ context.Context, into *connect.Batch[tick, edition]) error {
	for range 100 {
		e.Offset++
		into.Add(tick{N: int64(e.Number)}, *e)
	}
	if e.Offset >= 200_000 {
		return io.EOF
	}
	return nil
}

func TestReplayOfOtherRecordsFails(t *testing.T) {
	t.Parallel()
	in := new(editions)
	source := connect.NewSource(func(bolt.Task) (connect.Input[tick, edition], error) { return in, nil })
	_, err := askback.Run(t.Context(), copying(source, new(ledger[tick]).sink(connect.SinkOptions{})), faults.Kill(12, 1), askback.WithSnapshotEvery(time.Hour))
	if err == nil || !strings.Contains(err.Error(), "partition book has changed") {
		t.Errorf("the input was opened %d times, and the run ends with %v", in.opened.Load(), err)
	}
}
