package avro_test

import (
	"math"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// wantWritten expects a record in the log of release 0.4, and else a failure with a text, unless that is "".
func wantWritten[T any](t *testing.T, v *T, record, failure string) {
	t.Helper()
	e := must.Get(avro.Plain[T]("").NewEncoder())
	if got := must.Get(e.Append(rules.NewContext(t.Context(), rules.Eighth), nil, v)); string(got) != record {
		t.Errorf("%T is written as %q, want %q", v, got, record)
	}
	_, err := e.Append(t.Context(), nil, v)
	if failure == "" {
		must.Do(t, err)
	} else {
		wantFailure(t, err, failure)
	}
}

func TestRefusesLostFields(t *testing.T) {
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

func TestRefusesNumbersThatAFloatWouldChange(t *testing.T) {
	for _, c := range []struct {
		schema  string
		v       any
		failure string
	}{
		{`"float"`, 1e300, "does not fit"},
		{`"float"`, int32(1<<24 + 1), "rounded"},
		{`"double"`, int64(-1<<53 - 1), "rounded"},
		{`"double"`, uint64(math.MaxUint64), "rounded"},
		{`"float"`, 0.1, ""},
		{`"float"`, math.Inf(1), ""},
		{`"float"`, 0, ""},
		{`"double"`, int64(1<<53 - 1), ""},
		{`"double"`, int64(math.MinInt64), ""},
	} {
		e := must.Get(avro.Plain[any](c.schema).NewEncoder())
		must.Get(e.Append(rules.NewContext(t.Context(), rules.Eighth), nil, &c.v))
		_, err := e.Append(t.Context(), nil, &c.v)
		if c.failure == "" {
			must.Do(t, err)
		} else {
			wantFault(t, err, c.failure)
		}
	}
}
