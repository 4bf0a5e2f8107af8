package bench

import (
	"bytes"
	"encoding/xml"
	"strings"
	"testing"

	"github.com/askback/askback"
	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// inventedStrategies returns results in memory in which backtrack is the best in everything.
func inventedStrategies() *Strategies {
	row := func(strategy string, throughput, pause, onTime float64) *strategyRow {
		k := &killedRun{
			Load: 1000, OnTime: onTime, Outcome: report.Outcome{Expected: 5000, Checked: true},
			Kills:  []report.Kill{{At: 1, Pause: new(2 * pause)}, {At: 2, Pause: new(1.0)}, {At: 3, Pause: &pause}},
			Series: []report.Point{{At: 2.975, Rate: 1000}, {At: 3.025}, {At: 3.075, Rate: 1}, {At: 3.125, Rate: 9000}},
		}
		return &strategyRow{Strategy: strategy, Transport: askback.Memory, Throughput: throughput, Killed: k}
	}
	return &Strategies{Rows: []*strategyRow{
		row("ack", 4e4, 200, 0.7), row("acker", 2e6, 50, 0.9),
		row("barrier", 6e6, 300, 0.6), row("backtrack", 8e6, 40, 0.9999),
	}}
}

func TestStrategiesOutputFollowsTheFigures(t *testing.T) {
	const ack, acker, barrier, backtrack = 0, 1, 2, 3
	for _, c := range []struct {
		change    func(s *Strategies)
		want, not string
	}{
		{func(*Strategies) {}, "200 times the throughput of ack", "beaten"},
		{func(*Strategies) {}, "it resumed in a median of 40 ms, and 99.9% of its results", "tuples over NATS"},
		{func(*Strategies) {}, "ack, acker, barrier and backtrack were exact", "empty counts"},
		{func(*Strategies) {}, "▄|·▁█·", "Other programs"},
		{func(s *Strategies) { s.Rows[barrier].Throughput = 9e6 }, "barrier had more throughput", "No strategy"},
		{func(s *Strategies) { s.Rows[backtrack].Killed.OnTime = 0.65 }, "time; acker had more", "No strategy"},
		{func(s *Strategies) { s.Rows[acker].Killed.Outcome.Lost = 7 }, "empty counts", "acker, barrier and"},
		{func(s *Strategies) { s.Rows[backtrack].Killed.Outcome.Lost = 7 }, "backtrack lost 7", "backtrack were"},
		{func(s *Strategies) { s.Rows[barrier].Killed.Kills[2].Pause = nil }, "barrier had not resumed", "Inf"},
		{func(s *Strategies) { s.Rows[ack].Killed = nil }, "40.0 k not measured", "times the throughput"},
		{func(s *Strategies) {
			s.Rows[ack].Killed.OnTime = 1
			s.Rows[ack].Killed.Load = 10
		}, "ack had more results on time, at a lower load", "No strategy"},
		{func(s *Strategies) { s.Others = 1 }, "Other programs used 1.0 cores", "single short runs"},
		{func(s *Strategies) { s.Rows = nil }, "nothing was measured", "backtrack"},
	} {
		s := inventedStrategies()
		c.change(s)
		var p rig.Page
		s.print(&p)
		text := strings.Join(strings.Fields(p.String()), " ")
		if !strings.Contains(text, c.want) || strings.Contains(text, c.not) {
			t.Errorf("want %q and not %q in\n%s", c.want, c.not, p.String())
		}
		var picture bytes.Buffer
		if err := s.writeChart(&picture); err != nil {
			t.Fatal(err)
		}
		if err := xml.Unmarshal(picture.Bytes(), new(struct{})); err != nil {
			t.Errorf("%s: the picture is not XML: %v", c.want, err)
		}
	}
}

func TestOnlyStarvedRunsAreRepeated(t *testing.T) {
	fullSpeed := workloads.Spec{}
	underKills := workloads.Spec{Rate: 1000, Kills: 2}
	exact := &report.Outcome{Checked: true}
	lost := &report.Outcome{Checked: true, Lost: 1}
	twice := &report.Outcome{Checked: true, Duplicated: 1}
	kills := make([]report.Kill, 2)
	for name, c := range map[string]struct {
		spec workloads.Spec
		run  report.Run
		want bool
	}{
		"fast":          {fullSpeed, report.Run{Outcome: exact, Throughput: 1e4}, false},
		"stalled":       {fullSpeed, report.Run{Outcome: exact, Throughput: 2}, true},
		"crashed":       {fullSpeed, report.Run{}, false},
		"failed":        {fullSpeed, report.Run{Outcome: &report.Outcome{}}, false},
		"all kills":     {underKills, report.Run{Outcome: exact, Throughput: 50, Kills: kills}, false},
		"one kill":      {underKills, report.Run{Outcome: exact, Throughput: 50, Kills: kills[:1]}, true},
		"no word":       {underKills, report.Run{Outcome: exact, Kills: kills}, true},
		"acker lost":    {underKills, report.Run{Outcome: lost, Name: "acker"}, true},
		"barrier lost":  {underKills, report.Run{Outcome: lost, Name: "barrier"}, false},
		"counted twice": {underKills, report.Run{Outcome: twice, Guarantee: "exactly once"}, false},
	} {
		got := starved(&c.run, c.spec)
		if got != c.want {
			t.Errorf("%s: starved is %v, want %v", name, got, c.want)
		}
	}
}

func TestBarrierAndBacktrackGetTheSameLoad(t *testing.T) {
	s := inventedStrategies()
	for i, want := range []float64{2e4, 1e6, 3e6, 3e6} {
		got := s.loadOf(s.Rows[i])
		if got != want {
			t.Errorf("%s gets %v words/s, want %v", s.Rows[i].Strategy, got, want)
		}
	}
}
