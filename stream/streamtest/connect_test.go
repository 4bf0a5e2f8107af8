package streamtest_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// trio is a source of three partitions, each with the seconds 0 to 11. The size of a batch
// depends on how many were read before, so a restored task finds other ones.
type trio struct{ reads *int }

func (trio) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Final: true, Partitions: []connect.Partition[connect.Offset]{{Name: "a"}, {Name: "b"}, {Name: "c"}}}, nil
}

func (s trio) Open(_ context.Context, _ string, at connect.Offset) (connect.Reader[int64, connect.Offset], error) {
	return &trioReader{s, at}, nil
}

type trioReader struct {
	trio
	at connect.Offset
}

func (r *trioReader) Read(_ context.Context, into *connect.Batch[int64, connect.Offset]) error {
	*r.reads++
	for range *r.reads % 5 {
		if r.at == 12 {
			return io.EOF
		}
		into.Add(int64(r.at), r.at+1)
		r.at++
	}
	return nil
}

// A table is a transactional output that counts its rows.
type table struct {
	rows     map[string]int
	position string
}

func (t *table) Claim(context.Context) (string, error) { return t.position, nil }

func (t *table) Encode(_ context.Context, r stream.Result[struct{}, int64]) (string, error) {
	return fmt.Sprint(r.Start.Unix(), ": ", r.Value), nil
}

func (t *table) Commit(_ context.Context, rows []string, position string) error {
	for _, row := range rows {
		t.rows[row]++
	}
	t.position = position
	return nil
}

// A source and a sink of package connect run in a harness, and survive a kill at every step.
func TestConnectors(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in, out := trio{new(int)}, &table{rows: map[string]int{}}
		source := connect.NewSource(func(bolt.Task) (connect.Input[int64, connect.Offset], error) { return in, nil })
		sink := connect.NewSink(func(bolt.Task) (connect.Output[stream.Result[struct{}, int64], string], error) { return out, nil }, connect.SinkOptions{})
		timed := stream.AssignTime(stream.From(h.Topology(), "in", source), "time", func(s int64) time.Time { return time.Unix(s, 0) }, 0)
		stream.To(stream.WindowAll(timed, stream.Tumbling(4*time.Second)).DropLate().Count("count"), "out", sink)
		h.Finish()
		if want := map[string]int{"0: 12": 1, "4: 12": 1, "8: 12": 1}; !maps.Equal(out.rows, want) {
			t.Errorf("rows %v, want %v", out.rows, want)
		}
	})
}
