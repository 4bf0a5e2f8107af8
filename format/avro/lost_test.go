package avro_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/testkit/must"
)

// wantWritten writes a value twice. It expects one warning with a text, or none if that is "".
func wantWritten[T any](t *testing.T, v *T, record, warning string) {
	t.Helper()
	ctx, w := listen(t)
	e := must.Get(avro.Plain[T]("").NewEncoder())
	for range 2 {
		if got := must.Get(e.Append(ctx, nil, v)); string(got) != record {
			t.Errorf("%T is written as %q, want %q", v, got, record)
		}
	}
	if len(w.all) != min(len(warning), 1) || !strings.Contains(strings.Join(w.all, ""), warning) {
		t.Errorf("%T has the warnings %q, want %q", v, w.all, warning)
	}
}

func TestWarnsOfLostFields(t *testing.T) {
	type (
		Day     struct{ at time.Time }
		Nothing struct{}
		Dated   struct{ On Day }
		Listed  struct{ All []Day }
		Stamped struct {
			time.Time
			N int64
		}
		Healthy struct {
			sync.Mutex
			Day  `avro:"-"`
			On   time.Time
			None Nothing
		}
	)
	at := time.UnixMilli(5)
	wantWritten(t, &Dated{Day{at}}, "", "field On ")
	wantWritten(t, &Listed{[]Day{Day{at}}}, long(1)+long(0), "field All ")
	wantWritten(t, &Stamped{at, 1}, long(5)+long(1), "")
	wantWritten(t, &Healthy{On: at}, long(5), "")
}
