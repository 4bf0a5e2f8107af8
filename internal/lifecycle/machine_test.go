package lifecycle

import (
	"slices"
	"testing"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// obedient returns the view of two tasks that have done whatever may be asked of them.
func obedient() *View {
	v := new(View)
	for _, name := range []string{"source", "sink"} {
		v.Tasks = append(v.Tasks, status.Task{
			Alias: msgid.Alias{Operator: name}, State: status.Running, QuiescePositions: 7, Proven: 9, Probation: true, Eager: true, HasSnapshot: true,
		})
	}
	v.Next = v.Reports
	return v
}

// Each step is taken by another Machine, as after a crash.
func TestSequences(t *testing.T) {
	var running State
	old := State{outdated: true}
	unsure := func(v *View) { v.Tasks[1].Unsure = true }
	for name, c := range map[string]struct {
		from State
		view func(*View)
		want []Action // without Advance
		end  State
	}{
		"stop":                 {running.Drain(ToStop), nil, []Action{Stop}, State{stopped: true}},
		"replace":              {running.Drain(ToReplace), nil, []Action{Switch, Release}, running},
		"no drain":             {old.Switched(9), nil, []Action{Pass, Upgrade, Release}, running},
		"unsure":               {old.Switched(9), unsure, []Action{Pass, PutOff}, old},
		"unsure, and replaced": {old.Drain(ToReplace), unsure, []Action{Switch, Upgrade, Release}, running},
		"unsure, and stopped":  {old.Drain(ToStop), unsure, []Action{Upgrade, Stop}, State{stopped: true}},
		"another trial":        {State{trial: 8}, nil, nil, State{trial: 8}},
		"save":                 {running.Save(Saving{}), nil, []Action{Export, Cut, Saved}, running},
		"move":                 {running.Save(Saving{Move: true}), nil, []Action{Export, Cut, Commit, Settle}, running},
		"start":                {State{phase: Starting}, func(v *View) { v.Tasks[0].HasSnapshot = false }, []Action{Commit}, State{unsettled: true}},
		"broken": {
			running.Save(Saving{Move: true}), func(v *View) { v.Obstacle, v.Transient = "restored", true },
			[]Action{Retry, Retry, Retry, Retry, GiveUp}, running,
		},
	} {
		v, s := obedient(), c.from
		if c.view != nil {
			c.view(v)
		}
		var got []Action
		for range 20 {
			d := new(Machine).Step(0, s, v)
			if s = d.Next; d.Do != Wait && d.Do != Advance {
				got = append(got, d.Do)
			}
		}
		if !slices.Equal(got, c.want) || s != c.end {
			t.Errorf("%s: %v to %+v, want %v to %+v", name, got, s, c.want, c.end)
		}
	}
}

func TestDrainNeedsTwoEqualLooks(t *testing.T) {
	var m Machine
	s, v := State{}.Drain(ToStop), obedient()
	if d := m.Step(0, s, new(View)); d.Do == Stop {
		t.Error("it is drained though no task has reported")
	}
	v.Tasks[0].State, v.Tasks[0].QuiescePositions = status.Complete, 0
	for i, c := range []struct {
		at   uint64
		want Action
	}{{0, Wait}, {0, Wait}, {8, Advance}, {9, Advance}, {0, Wait}, {9, Stop}} {
		v.Tasks[1].QuiescePositions = c.at
		d := m.Step(0, s, v)
		if s = d.Next; d.Do != c.want {
			t.Fatalf("look %d: %+v, want action %d", i, d, c.want)
		}
	}
}

// A zombie of a parked task has acknowledged tuples that its successor may never have got.
func TestDrainTrustsNoZombie(t *testing.T) {
	var m Machine
	s, v := State{}.Drain(ToStop), obedient()
	v.Tasks[1].Incarnation = 7
	for i, c := range []struct {
		holder msgid.Incarnation
		want   Action
	}{{3, Wait}, {3, Wait}, {8, Wait}, {7, Advance}, {7, Stop}} {
		v.Tasks[0].Holders = map[string][]msgid.Incarnation{"sink": {c.holder, 0}}
		d := m.Step(0, s, v)
		if s = d.Next; d.Do != c.want {
			t.Fatalf("look %d: %+v, want action %d", i, d, c.want)
		}
	}
}

func TestFailureRestartsAQuietProbation(t *testing.T) {
	var m Machine
	s, v := State{phase: Starting}, obedient()
	v.Tasks[0].Eager, v.Tasks[1].Eager = false, false
	m.Step(0, s, v)
	v.Tasks[0].State = status.Restarting
	m.Step(2000, s, v)
	v.Tasks[0].State = status.Running
	if d := m.Step(4000, s, v); d.Do != Wait || d.Wake != 7000 {
		t.Errorf("after the restart: %+v", d)
	}
	if d := m.Step(7000, s, v); d.Do != Commit || d.After != 3000 {
		t.Errorf("3 s later: %+v", d)
	}
}

func TestTimeLimits(t *testing.T) {
	for _, c := range []struct {
		s        State
		streamed bool
		want     Millis // when it is given up, with progress at 10 s
	}{
		{State{goal: ToSave, phase: Writing}, false, 70_000},
		{State{goal: ToSave, phase: Writing}, true, 0},
		{State{goal: ToSave, phase: Draining}, true, 30_000},
		{State{goal: ToSave, phase: Storing}, false, 40_000},
		{State{hold: true}, false, 0},
		{State{phase: Starting}, false, 0},
	} {
		var m Machine
		v := &View{Reports: Reports{Missing: "all"}, Unwritten: "all", Unstored: "all", Patience: PatienceFor(1000), Streamed: c.streamed}
		m.Step(0, c.s, v)
		v.Progress++
		if d := m.Step(10_000, c.s, v); d.Wake != c.want || c.want != 0 && m.Step(c.want, c.s, v).Do != GiveUp {
			t.Errorf("%+v: %+v", c, d)
		}
	}
}
