package files_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// Each run has a format of its own, as another process would, and reads one new file.
func TestUnitChangesAcrossRestarts(t *testing.T) {
	type order struct {
		Time int64 `avro:"time"`
	}
	in, dir := t.TempDir(), t.TempDir()
	for i, unit := range []string{"millis", "millis", "micros"} {
		drop(t, in, fmt.Sprint(i, ".avro"), strings.Replace(string(avroFile(t, 1)), "millis", unit, 1))
		err := readOneFile[order](t, in, dir, 1+i/2)
		if changed := unit == "micros"; changed != strings.Contains(fmt.Sprint(err), "field time gets bare values") {
			t.Fatalf("run %d: %v", i, err)
		}
	}
	type converted struct {
		Time time.Time `avro:"time"`
	}
	must.Do(t, readOneFile[converted](t, in, dir, 2))
}

func readOneFile[T any](t *testing.T, in, dir string, tasks int) error {
	drain, top := make(chan struct{}), stream.New("units")
	read := sync.OnceFunc(func() { close(drain) })
	orders := stream.From(top, "in", files.Watch(avro.Container[T](""), in).Settle(0)).Parallel(tasks)
	stream.ForEach(orders, "out", func(context.Context, T) error { read(); return nil })
	_, err := askback.Run(t.Context(), top, askback.WithDir(dir), askback.WithDrain(drain, 0))
	return err
}
