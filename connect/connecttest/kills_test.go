package connecttest

import "testing"

func TestWorkTellsWhetherValuesWereRepeated(t *testing.T) {
	for _, c := range []struct {
		name     string
		sink     bool
		runs     []status
		repeated bool
	}{
		{"a child has stored more than it has reported", true,
			[]status{{Handled: 256, Taken: 256}, {Handled: 897, Taken: 897}, {Handled: 577, Taken: 1282}, {Handled: 0, Taken: 6001}}, true},
		{"the end of the input is no repetition", true, []status{{Handled: 256, Taken: 256}, {Handled: 5745, Taken: 6001}}, false},
		{"a sink is restored and does nothing", true, []status{{Handled: 256, Taken: 256}, {Handled: 0, Taken: 0}}, false},
		{"a source goes on where it was", false, []status{{Handled: 256, Emitted: 256}, {Handled: 44, Emitted: 300}}, false},
		{"a source begins again", false, []status{{Handled: 256, Emitted: 256}, {Handled: 300, Emitted: 300}}, true},
	} {
		var w work
		for _, s := range c.runs {
			w.add(s, c.sink)
		}
		if w.repeated != c.repeated {
			t.Errorf("%s: %+v", c.name, w)
		}
	}
}
