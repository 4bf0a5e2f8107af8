package connecttest

import (
	"context"
	"reflect"
	"testing"

	"github.com/askback/askback/stream"
)

// discard is a sink that keeps nothing.
type discard struct{}

func (d discard) New() stream.Writer[string]        { return d }
func (discard) Write(context.Context, string) error { return nil }

// The gate stops the source by the count of the tap, which is in the step "value" or "tap". If that were in another
// task, the source could run to the end of its input while the count lags.
func TestTapIsFusedWithTheSource(t *testing.T) {
	same := func(record string) string { return record }
	open := func(*testing.T, string) stream.Sink[string] { return discard{} }
	for _, c := range []struct {
		name    string
		key     func(string) string
		trouble trouble
		want    [][]string
	}{
		{"plain", nil, trouble{}, [][]string{{"records", "value"}, {"sink"}}},
		{"keyed", same, trouble{}, [][]string{{"records", "value"}, {"sink"}}},
		{"keyed, filtered", same, trouble{Filtered: true}, [][]string{{"records", "value", "good"}, {"sink"}}},
		{"checked", nil, trouble{Checked: true},
			[][]string{{"records", "tap"}, {"sender"}, {"check", "value", "sink"}}},
		{"checked, fused", nil, trouble{Checked: true, Fused: true},
			[][]string{{"records", "tap"}, {"sender", "check", "value", "sink"}}},
	} {
		sink := Sink[string]{Open: open, Value: same, Key: c.key}
		top := stream.New("test")
		sink.declare(t, top, settings{Tasks: 1, Trouble: c.trouble}, &probe{records: newRecords(1, 1)})
		if got := top.Operators(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: the operators are %v, want %v", c.name, got, c.want)
		}
	}
}
