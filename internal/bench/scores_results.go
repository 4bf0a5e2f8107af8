package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// scoresFormat is the version of the JSON form. It goes up when a field changes its meaning.
const scoresFormat = 1

// Scores are the results of askback bench scores.
type Scores struct {
	Format  int            `json:"format"`
	Machine report.Machine `json:"machine"`
	Quick   bool           `json:"quick,omitempty"` // short runs: they show that it works, and not how fast
	Runs    []*scoredRun   `json:"runs"`
	Table   []*score       `json:"scores"` // worked out anew from the runs

	only    []string          // the groups that are chosen; none: all
	skipped map[string]string // measurements that are not made now, and why
}

// A scoredRun is one measurement of one round.
type scoredRun struct {
	Measurement string    `json:"measurement"`
	Round       int       `json:"round"` // 1 is the first
	Made        time.Time `json:"made"`
	Commit      string    `json:"commit,omitempty"`      // of askback
	Others      float64   `json:"other_cores,omitempty"` // how many cores other programs had meanwhile
	*report.Run
}

// resume takes over the runs that encode has written, if they fit those to come.
func (r *Scores) resume(data []byte) error {
	var old Scores
	switch err := json.Unmarshal(data, &old); {
	case err != nil:
		return fmt.Errorf("not results of askback bench scores: %w", err)
	case old.Format != scoresFormat:
		return fmt.Errorf("the format of the results is %d, and this program reads %d: measure anew", old.Format, scoresFormat)
	case slices.ContainsFunc(old.Runs, func(run *scoredRun) bool { return run == nil || run.Run == nil }):
		return errors.New("a run of the results is without figures: measure anew")
	case old.Quick != r.Quick:
		return fmt.Errorf("the results so far have quick %t, and the new ones %t", old.Quick, r.Quick)
	}
	r.Runs = old.Runs
	return sameMachine(old.Machine, r.Machine)
}

func (r *Scores) encode(w io.Writer) error {
	r.Table = nil
	for _, s := range r.scores() {
		r.Table = append(r.Table, &s)
	}
	return rig.Encode(w, r)
}

// skip has a measurement left out, for a reason that the table names.
func (r *Scores) skip(measurement string, why error) {
	if r.skipped == nil {
		r.skipped = map[string]string{}
	}
	r.skipped[measurement] = why.Error()
}

func (r *Scores) nextRound() (n int) {
	for _, run := range r.Runs {
		n = max(n, run.Round)
	}
	return n + 1
}

func (r *Scores) figures() figures {
	f := figures{}
	for _, run := range r.Runs {
		if run.Error == "" {
			figuresOf(run.Run, func(name string, v float64) { f.put(run.Measurement, name, run.Round, v) })
		}
	}
	return f
}

// chosen reports whether the values of --only include a group.
func chosen(only []string, group string) bool { return len(only) == 0 || slices.Contains(only, group) }

// lacks returns how often each load must be measured until the chosen rows of a group ("": of all)
// have the wanted rounds. Rows that need a skipped measurement are left out.
func (r *Scores) lacks(group string, wanted int) map[string]int {
	rounds, f := map[string]int{}, r.figures()
	for _, t := range scoreTargets {
		if _, skipped := r.why(t); !skipped && chosen(r.only, t.group) && (group == "" || group == t.group) {
			for _, name := range t.needs {
				rounds[name] = max(rounds[name], wanted-len(f.values(t)))
			}
		}
	}
	for _, l := range loads {
		rounds[l.Of] = max(rounds[l.Of], rounds[l.Name])
	}
	return rounds
}

// missing returns the loads that lack a round, in their order.
func (r *Scores) missing(group string, wanted int) []*load {
	rounds := r.lacks(group, wanted)
	return slices.DeleteFunc(slices.Clone(loads), func(l *load) bool { return rounds[l.Name] == 0 })
}

// why returns the reason why a row has no value, and whether it is left out for it.
func (r *Scores) why(t target) (reason string, skipped bool) {
	for _, name := range t.needs {
		if why, ok := r.skipped[name]; ok {
			return name + ": " + why, true
		}
	}
	for _, run := range slices.Backward(r.Runs) {
		if run.Error != "" && slices.Contains(t.needs, run.Measurement) {
			return run.Measurement + ": " + run.Error, false
		}
	}
	return "not yet", false
}

// scores works out all rows.
func (r *Scores) scores() (all []score) {
	f := r.figures()
	for _, t := range scoreTargets {
		s := t.score(f.values(t))
		if s.Rounds == 0 {
			s.Why, _ = r.why(t)
		}
		all = append(all, s)
	}
	return all
}
