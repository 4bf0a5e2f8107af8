package drain

import "testing"

func TestConfirms(t *testing.T) {
	for name, c := range map[string]struct {
		before, now Look
		want        bool
	}{
		"the first look":       {nil, Look{"a.0": 7}, false},
		"no task has reported": {Look{}, Look{}, false},
		"a task has moved":     {Look{"a.0": 7, "b.0": 8}, Look{"a.0": 7, "b.0": 9}, false},
		"a task works on":      {Look{"a.0": 7, "b.0": 0}, Look{"a.0": 7, "b.0": 0}, false},
		"twice the same":       {Look{"a.0": 7, "b.0": Ended}, Look{"a.0": 7, "b.0": Ended}, true},
	} {
		if got := c.now.Confirms(c.before.Sum()); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
