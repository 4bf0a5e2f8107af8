package bench

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/report"
)

// Strategies is the JSON of askback bench strategies.
type Strategies struct {
	Format   int            `json:"format"`
	Made     time.Time      `json:"made"`
	Commit   string         `json:"commit,omitempty"`
	Machine  report.Machine `json:"machine"`
	Settings struct {
		Quick        bool    `json:"quick,omitempty"`
		Text         int64   `json:"text_bytes"`
		Kills        int     `json:"kills"`
		Duration     float64 `json:"duration_s"` // of a run under kills
		Deadline     float64 `json:"deadline_ms"`
		AckerTimeout float64 `json:"acker_timeout_ms"` // in a run under kills
	} `json:"settings"`
	Rows        []*strategyRow `json:"rows"`
	Others      float64        `json:"other_cores"` // that other programs used meanwhile, on average
	Interrupted bool           `json:"interrupted,omitempty"`
}

// A strategyRow holds the figures of one strategy on one transport.
type strategyRow struct {
	Strategy   string            `json:"strategy"`
	Transport  askback.Transport `json:"transport"`
	Guarantee  string            `json:"guarantee"`
	Throughput float64           `json:"throughput"`            // words a second, at full speed and without kills
	Killed     *killedRun        `json:"under_kills,omitempty"` // nil if that run was not completed
}

// A killedRun is a run at a steady load with one or more kills.
type killedRun struct {
	Load    float64        `json:"load"` // words a second
	Kills   []report.Kill  `json:"kills"`
	OnTime  float64        `json:"on_time"` // from 0 to 1
	Outcome report.Outcome `json:"outcome"`
	Series  []report.Point `json:"series"`
}

// row returns the figures of a strategy on a transport; nil if there are none.
func (s *Strategies) row(strategy string, transport askback.Transport) *strategyRow {
	for _, row := range s.Rows {
		if row.Strategy == strategy && row.Transport == transport {
			return row
		}
	}
	return nil
}

// killed returns the run under kills of a strategy on a transport; nil if there is none.
func (s *Strategies) killed(strategy string, transport askback.Transport) *killedRun {
	row := s.row(strategy, transport)
	if row == nil {
		return nil
	}
	return row.Killed
}

// median returns the kill with the median pause.
func (k *killedRun) median() report.Kill {
	return slices.SortedFunc(slices.Values(k.Kills), byPause)[len(k.Kills)/2]
}

// longest returns the kill with the longest pause.
func (k *killedRun) longest() report.Kill { return slices.MaxFunc(k.Kills, byPause) }

func byPause(a, b report.Kill) int { return cmp.Compare(pauseOf(a), pauseOf(b)) }

// pauseOf returns a kill's pause in whole ms, as it is printed. It is infinite if the output did not resume.
func pauseOf(k report.Kill) float64 {
	if k.Pause == nil {
		return math.Inf(1)
	}
	return math.Round(*k.Pause)
}
