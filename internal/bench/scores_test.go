package bench

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// add adds a run to a round.
func (r *Scores) add(round int, measurement string, throughput float64) *report.Run {
	run := &report.Run{System: "askback", Throughput: throughput}
	r.Runs = append(r.Runs, &scoredRun{Measurement: measurement, Round: round, Run: run})
	return run
}

func scoreOf(t *testing.T, r *Scores, group, what string) score {
	t.Helper()
	for _, s := range r.scores() {
		if s.Group == group && s.What == what {
			return s
		}
	}
	t.Fatalf("there is no row %s: %s", group, what)
	return score{}
}

func names(all []*load) (names []string) {
	for _, m := range all {
		names = append(names, m.Name)
	}
	return names
}

// Each row needs measurements that exist, and each measurement is needed.
func TestRows(t *testing.T) {
	needed := map[string]bool{}
	for _, row := range scoreTargets {
		if len(row.needs) == 0 || !slices.Contains(scoreGroups, row.group) || row.must == 0 || (row.figure != "") != row.score(nil).Most {
			t.Errorf("%+v", row)
		}
		for _, name := range row.needs {
			needed[name] = true
		}
	}
	for _, m := range loads {
		if !needed[m.Name] {
			t.Errorf("no row needs %q", m.Name)
		}
		delete(needed, m.Name)
	}
	if len(needed) > 0 {
		t.Errorf("these are needed, and are no measurements: %v", needed)
	}
}

// Only figures of one round are divided by each other; the value is the median of the rounds.
func TestMedianOfRounds(t *testing.T) {
	r := new(Scores)
	for round, speed := range []float64{10, 100, 1000} { // the machine gets faster, and the ratio stays about 1
		r.add(round+1, "hops backtrack", speed*[]float64{0.9, 1.1, 1.3}[round])
		r.add(round+1, "hops none", speed)
	}
	r.add(4, "hops backtrack", 1e9) // its round was interrupted
	s := scoreOf(t, r, "strategies", "hops: backtrack ÷ none")
	if math.Abs(s.Value-1.1) > 1e-9 || math.Abs(s.Low-0.9) > 1e-9 || math.Abs(s.High-1.3) > 1e-9 || s.Rounds != 3 || !s.Reached {
		t.Errorf("%+v", s)
	}
	r.add(4, "hops none", 1e9*2)
	if s := scoreOf(t, r, "strategies", "hops: backtrack ÷ none"); math.Abs(s.Value-1.0) > 1e-9 || s.Rounds != 4 {
		t.Errorf("%+v", s)
	}
}

// Of a peer's settings the fastest counts, and a mean of Nexmark's queries is geometric.
func TestPeers(t *testing.T) {
	r := new(Scores)
	r.add(1, "relay backtrack", 30)
	r.add(1, "relay flink unchained", 10)
	if s := scoreOf(t, r, "relay", "÷ Flink, unchained"); s.Rounds != 0 {
		t.Errorf("only one of two settings was measured: %+v", s)
	}
	r.add(1, "relay flink unchained copying", 20)
	if s := scoreOf(t, r, "relay", "÷ Flink, unchained"); s.Value != 1.5 || !s.Reached {
		t.Errorf("%+v", s)
	}
	for i, q := range queries {
		r.add(2, "nexmark-"+q+" backtrack", math.Pow(4, float64(i)))
		r.add(2, "nexmark-"+q+" flink chained", 1)
	}
	if s := scoreOf(t, r, "nexmark", "÷ Flink, geometric mean of these"); math.Abs(s.Value/math.Pow(4, 4)-1) > 1e-9 {
		t.Errorf("%+v", s)
	}
	if s := scoreOf(t, r, "nexmark", "q0 ÷ Flink"); s.Value != 1 || s.Reached {
		t.Errorf("%+v", s)
	}
}

// Recoveries are told apart by what was killed.
func TestRecoveries(t *testing.T) {
	r := new(Scores)
	run := r.add(1, "kills", 1)
	for i := range 100 {
		run.Recoveries = append(run.Recoveries,
			report.Caught{Task: "split.1", Took: float64(i + 1), Missed: 10, Replayed: 10},
			report.Caught{Task: "count.0", Took: float64(1000 + i), Missed: 10, Replayed: 11})
	}
	for what, want := range map[string]float64{"light state, median": 50, "light state, p99": 99, "160 k keys, p99": 1098} {
		if s := scoreOf(t, r, "recovery", "killed task caught up, "+what); s.Value != want {
			t.Errorf("%s: %v, want %v", what, s.Value, want)
		}
	}
	r.Runs[0].Measurement = "250 tasks, 3 kills"
	if s := scoreOf(t, r, "tasks", "250 and 250, 3 kills: replayed ÷ missed"); s.Value != 1.05 || s.Reached {
		t.Errorf("%+v", s)
	}
	run.Recoveries = nil
	if s := scoreOf(t, r, "tasks", "250 and 250, 3 kills: replayed ÷ missed"); s.Rounds != 0 {
		t.Errorf("nothing was killed: %+v", s)
	}
}

// A measurement that was interrupted goes on with the rows that lack rounds; what cannot be measured is named.
func TestMissing(t *testing.T) {
	r := &Scores{Format: scoresFormat, only: []string{"strategies"}}
	all := []string{"fanout backtrack", "fanout none", "fanout barrier", "hops backtrack", "hops none", "hops barrier"}
	if got := names(r.missing("", 1)); !slices.Equal(got, all) {
		t.Errorf("%v, want %v", got, all)
	}
	for _, name := range all[:5] {
		r.add(r.nextRound(), name, 1) // each in a round of its own: no two can be compared
	}
	if got := names(r.missing("", 1)); !slices.Equal(got, all) {
		t.Errorf("%v, want %v", got, all)
	}
	round := r.nextRound()
	for _, name := range all[:5] {
		r.add(round, name, 1)
	}
	var file bytes.Buffer
	if err := r.encode(&file); err != nil {
		t.Fatal(err)
	}
	r = &Scores{only: r.only}
	if err := r.resume(file.Bytes()); err != nil || r.nextRound() != round+1 {
		t.Fatalf("%v, next is round %d", err, r.nextRound())
	}
	if got := names(r.missing("", 1)); !slices.Equal(got, []string{"hops backtrack", "hops barrier"}) {
		t.Errorf("%v is still to be measured", got)
	}
	if got := names(r.missing("", 2)); !slices.Equal(got, all) {
		t.Errorf("%v is to be measured for a second round", got)
	}
	r.skip("hops barrier", errors.New("there is no barrier here"))
	if got := r.missing("", 1); len(got) > 0 {
		t.Errorf("%v is to be measured", names(got))
	}
	if s := scoreOf(t, r, "strategies", "hops: backtrack ÷ barrier"); !strings.Contains(s.Why, "there is no barrier here") {
		t.Errorf("%+v", s)
	}
	r.only = []string{"latency"}
	if shown := r.page().Scores; len(shown) != 2+3 { // and those of fanout and hops that have a value
		t.Errorf("%d rows are shown", len(shown))
	}
	if got := names(r.missing("", 1)); !slices.Equal(got, []string{"relay backtrack", "relay at a tenth", "relay at half"}) {
		t.Errorf("a share of the full load needs the full load: %v", got)
	}
}

// The table shows figures, errors and that it is quick; so does the page.
func TestTable(t *testing.T) {
	r := &Scores{only: []string{"strategies", "workers"}, Quick: true, Machine: report.Machine{Cores: 2, CPU: "abacus"}}
	r.add(1, "hops backtrack", 1)
	r.add(1, "hops none", 2)
	r.add(1, "1 worker", 0).Error = "no <nimbus>"
	r.Runs[0].Others, r.Runs[1].Others = 0.05, 1.5
	var text, page rig.Page
	r.print(&text)
	if err := r.writeHTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"QUICK", "during 1 of 3 measurements, most during hops none (1.5 cores)", "0.500 to 0.500", "not measured: 1 worker: no <nimbus>", "abacus"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is not in\n%s", want, text.String())
		}
		if want = strings.ReplaceAll(strings.ReplaceAll(want, "<", "&lt;"), ">", "&gt;"); !strings.Contains(page.String(), want) {
			t.Errorf("%q is not in\n%s", want, page.String())
		}
	}
}

// What does not fit together is refused, and named.
func TestRefused(t *testing.T) {
	if err := among("--only", []string{"relay", "rely"}, scoreGroups); err == nil || !strings.Contains(err.Error(), `"rely"`) || !strings.Contains(err.Error(), "word-count") {
		t.Error(err)
	}
	for _, text := range []string{"", "{}", `{"format":99}`, `{"format":1,"runs":[{"measurement":"hops none"}]}`} {
		if err := new(Scores).resume([]byte(text)); err == nil {
			t.Errorf("%q was read", text)
		}
	}
	fits := func(m report.Machine, quick bool) error {
		return (&Scores{Machine: m, Quick: quick}).resume([]byte(`{"format":1,"machine":{"cpu":"abacus","cores":2}}`))
	}
	if err := fits(report.Machine{CPU: "abacus", Cores: 2}, true); err == nil {
		t.Error("quick results were added to others")
	}
	if err := fits(report.Machine{CPU: "abacus", Cores: 4}, false); err == nil {
		t.Error("results of another machine were added")
	}
	if err := fits(report.Machine{CPU: "abacus", Cores: 2}, false); err != nil {
		t.Error(err)
	}
}

// A misspelt figure would leave its row unmeasured for ever.
func TestEachRowHasItsFigure(t *testing.T) {
	r := new(Scores)
	for _, l := range loads {
		*r.add(1, l.Name, 1) = report.Run{
			Throughput: 1, Results: 1, Latency: new(report.Latency), Cores: new(report.Cores), Messages: &report.Messages{Data: report.Traffic{Bytes: 1}},
			Recoveries: []report.Caught{{Task: "split.0", Missed: 1}, {Task: "count.0"}},
		}
	}
	if missing := r.missing("", 1); len(missing) > 0 {
		t.Errorf("rows lack a figure of %q", names(missing))
	}
}
