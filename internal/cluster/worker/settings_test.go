package worker

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/recovery"
)

// Every setting that has a default reaches the strategy through a Spec.
func TestSettingsReachTheStrategy(t *testing.T) {
	var c recovery.Config
	defaults := reflect.ValueOf(c.Defaulted())
	fields := reflect.ValueOf(&c).Elem()
	for i := range fields.NumField() {
		switch f := fields.Field(i); {
		case defaults.Field(i).IsZero():
		case f.CanUint():
			f.SetUint(uint64(1000 + i))
		default:
			f.SetInt(int64(1000 + i))
		}
	}
	text, err := json.Marshal(settingsOf(&c))
	if err != nil {
		t.Fatal(err)
	}
	var s cluster.Settings
	if err := json.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	if got := configOf(&s); c.Window == 0 || c.MessageTimeout == 0 || !reflect.DeepEqual(got, c) {
		t.Errorf("%s is %+v, want %+v", text, got, c)
	}
}

// The output that all tasks may retain fits three times into half of the log, however small it is.
func TestRetainedFitsLog(t *testing.T) {
	for _, test := range []struct {
		limit      int64
		tasks      int
		soft, hard int
	}{
		{128 << 20, 6, 932067, 3728270},
		{4 << 30, 6, 1 << 20, 64 << 20}, // the defaults
		{1 << 20, 100, 64 << 10, 256 << 10},
	} {
		if c := fit(recovery.Config{}, test.limit, test.tasks); c.SoftBound != test.soft || c.HardBound != test.hard {
			t.Errorf("%d tasks with a log of %d bytes retain %d, or %d; want %d and %d", test.tasks, test.limit, c.SoftBound, c.HardBound, test.soft, test.hard)
		}
	}
	if c := fit(recovery.Config{HardBound: 1 << 20}, 4<<30, 6); c.HardBound != 1<<20 {
		t.Errorf("a bound of 1 MiB becomes %d", c.HardBound)
	}
}
