package bench

import (
	"math"
	"slices"

	"github.com/askback/askback/internal/bench/rig"
)

// figures holds what was measured: each figure of each measurement, by round.
type figures map[figure]map[int]float64

// A figure names one of a measurement's figures. That of its main one is empty.
type figure struct{ measurement, name string }

func (f figures) put(measurement, name string, round int, v float64) {
	key := figure{measurement, name}
	if f[key] == nil {
		f[key] = map[int]float64{}
	}
	f[key][round] = v
}

// byRound returns the figures of measurements that have one in each round.
func byRound(all map[string][]float64) figures {
	f := figures{}
	for name, rounds := range all {
		for round, v := range rounds {
			f.put(name, "", round, v)
		}
	}
	return f
}

// A target is a row of the table. More is better if the goal is above the must. With a goal of 0
// the row only informs, unless zero is set.
type target struct {
	group, what, unit string
	must, goal        float64
	zero              bool     // it must be 0
	figure            string   // its name
	needs             []string // the measurements that have it
	// of makes the value of one round from the figures of needs. By default that is the only
	// figure, or the first divided by the greatest of the others.
	of func([]float64) float64
}

// values returns what a target came to in each round that has all it needs. Figures of different
// rounds are never divided, since the speed of a machine changes from hour to hour.
func (f figures) values(t target) (values []float64) {
	for round, v := range f[figure{t.needs[0], t.figure}] {
		var all []float64
		for _, need := range t.needs {
			if v, ok := f[figure{need, t.figure}][round]; ok {
				all = append(all, v)
			}
		}
		switch {
		case len(all) < len(t.needs), len(all) > 1 && v == 0: // the run was too short for a rate
			continue
		case t.of != nil:
			v = t.of(all)
		case len(all) > 1:
			v /= slices.Max(all[1:])
		}
		if !math.IsNaN(v) && !math.IsInf(v, 0) {
			values = append(values, v)
		}
	}
	return values
}

// A score is a target as measured.
type score struct {
	Group   string  `json:"group"`
	What    string  `json:"measure"`
	Unit    string  `json:"unit,omitempty"`
	Must    float64 `json:"must"`
	Goal    float64 `json:"goal"`
	Most    bool    `json:"at_most,omitempty"` // the value must be at most Must, not at least
	Rounds  int     `json:"rounds"`            // in which it was measured
	Value   float64 `json:"value"`             // their median
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
	Reached bool    `json:"reached"`
	Why     string  `json:"not_measured,omitempty"`
	zero    bool
}

func (t target) score(values []float64) score {
	s := score{Group: t.group, What: t.what, Unit: t.unit, Must: t.must, Goal: t.goal, Most: t.goal <= t.must, Rounds: len(values), zero: t.zero}
	if len(values) > 0 {
		s.Value, s.Low, s.High = rig.Median(values), slices.Min(values), slices.Max(values)
		s.Reached = s.reaches(s.Must) && (!s.zero || s.High == 0)
	}
	return s
}

func (s score) reaches(aim float64) bool { return s.Value == aim || s.Value < aim == s.Most }

// scores returns the scores of the targets that have a value.
func (f figures) scores(targets []target) (all []score) {
	for _, t := range targets {
		if s := t.score(f.values(t)); s.Rounds > 0 {
			all = append(all, s)
		}
	}
	return all
}

// A row is a score in the JSON of life and state.
type row struct {
	Title   string  `json:"title"`
	Median  float64 `json:"median"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
	Must    float64 `json:"must,omitempty"`
	Goal    float64 `json:"goal,omitempty"`
	Reached string  `json:"reached,omitempty"` // goal, must or neither
}

func rowsOf(scores []score) (all []row) {
	for _, s := range scores {
		all = append(all, row{s.What, s.Value, s.Low, s.High, s.Must, s.Goal, s.level()})
	}
	return all
}

// level returns which aim is reached; "" if there is none.
func (s score) level() string {
	switch {
	case s.Goal == 0 && !s.zero:
		return ""
	case s.reaches(s.Goal) && !s.zero:
		return "goal"
	case s.Reached:
		return "must"
	}
	return "neither"
}
