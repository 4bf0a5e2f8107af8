package connect_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// JSON of no fixed type passes channels, an accumulator, the three kinds of dead letters and a sink.
func TestDocumentsUnderKills(t *testing.T) {
	t.Parallel()
	type doc = map[string]any
	seed, dir := rand.Uint64(), t.TempDir()
	t.Log("seed", seed)
	var lines []string
	for n := range 6000 {
		deep := strings.Repeat("[", n%100) + "null" + strings.Repeat("]", n%100)
		lines = append(lines, fmt.Sprintf(`{"deep":%s,"key":"k%d","more":{"a":true,"b":0.5,"c":{}},"n":%d}`, deep, n%7, n))
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, "in"), []byte(strings.Join(lines, "\n")), 0o600))
	number := func(d doc) int64 { return int64(d["n"].(float64)) }
	failing := func(rest int64) func(context.Context, doc) (doc, error) {
		return func(_ context.Context, d doc) (doc, error) {
			if number(d)%100 != rest {
				return d, nil
			}
			d["half"] = "done"
			return nil, errors.New("bad")
		}
	}
	value := func(d stream.Dead[doc]) doc { return d.Value }

	top := stream.New("documents")
	in := stream.From(top, "in", files.Read(format.JSON[doc](), filepath.Join(dir, "in")))
	spoiled := stream.Update(in, "spoil", func(d *doc) {
		if number(*d)%100 == 1 {
			(*d)["x"], (*d)["y"] = new(int), tick{}
		}
	})
	fused := stream.TryMap(spoiled, "fused", failing(50))
	apart := stream.TryMap(stream.AssignTime(fused, "time", func(d doc) time.Time { return time.Unix(number(d), 0) }, 0), "apart", failing(60))
	lists := stream.Aggregate(stream.KeyBy(apart, func(d doc) string { return d["key"].(string) }), "list", func(all *[]any, d doc) { *all = append(*all, d) })
	all := stream.Merge(
		stream.FlatMap(lists.Rebalance(), "each", func(r stream.Entry[string, []any], out func(doc)) {
			for _, d := range r.Value {
				out(d.(doc))
			}
		}),
		stream.Map(stream.Merge(stream.DeadLetters[doc](fused), stream.DeadLetters[doc](apart)), "value", value),
		stream.TryMap(stream.DeadLetters[[]byte](in).Rebalance(), "raw", func(_ context.Context, d stream.Dead[[]byte]) (v doc, err error) {
			err = json.Unmarshal(d.Value, &v)
			return v, err
		}))
	stream.To(all, "out", files.Write(format.JSON[doc](), filepath.Join(dir, "out"), files.Single()))
	report := must.Get(askback.Run(t.Context(), top, faults.Kill(8, seed), askback.WithSnapshotEvery(20*time.Millisecond)))
	sameTexts(t, strings.Fields(string(must.Get(os.ReadFile(filepath.Join(dir, "out"))))), lines...)
	if dead := report.Totals().Dead; dead != 180 || report.Kills == 0 {
		t.Errorf("%d dead after %d kills", dead, report.Kills)
	}
}
