package statebench

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/internal/benchrig"
	"github.com/askback/askback/internal/report"
)

// Settings are the options in which all measurements of one table agree.
type Settings struct {
	Rate   int   `json:"rate"`
	Budget int64 `json:"budget_bytes"`
}

// Results are the figures of one or more runs.
type Results struct {
	Machine      report.Machine `json:"machine"`
	Settings     Settings       `json:"settings"`
	Measurements []Measurement  `json:"measurements"` // by series, then by size
	Rows         []benchrig.Row `json:"rows"`         // the measures that have a target
}

// A Measurement has the figures of one series at one size, whose results were right.
type Measurement struct {
	Series  string `json:"series"`
	Keys    int    `json:"keys"`
	Commit  string `json:"commit,omitempty"`
	Skipped string `json:"skipped,omitempty"` // why there are no figures

	Duration   time.Duration `json:"duration_ns,omitempty"`
	Uniform    Throughput    `json:"uniform,omitzero"`
	Zipf       Throughput    `json:"zipf,omitzero"`
	Recoveries []Recovery    `json:"recoveries,omitempty"`

	// Resident memory of the keyed task's process.
	Peak            int64 `json:"peak_bytes,omitempty"`
	PeakBeforeKills int64 `json:"peak_before_kills_bytes,omitempty"`
}

// A Throughput is the speed of updates.
type Throughput struct {
	PerSecond float64 `json:"per_second"`
	CPU       float64 `json:"cpu_ns_per_update"` // of all processes but the observer's and a standby's
}

// A Recovery has the times from one kill.
type Recovery struct {
	Resumed  float64 `json:"resumed_ms"` // until the first result of a later record
	CaughtUp float64 `json:"caught_up_ms"`
	Latency  float64 `json:"latency_ms"` // the median before the kill
}

func (m Measurement) bytes() float64 { return float64(int64(m.Keys) * entrySize) }

// caughtUp returns the time of each recovery.
func (m Measurement) caughtUp() (all []float64) {
	for _, r := range m.Recoveries {
		all = append(all, r.CaughtUp)
	}
	return all
}

// recovery returns their median and range, which are 0 if there are none.
func (m Measurement) recovery() benchrig.Row {
	if len(m.Recoveries) == 0 {
		return benchrig.Row{}
	}
	return benchrig.RowOf("", m.caughtUp(), 0, 0)
}

// Add adds a measurement. It replaces one of the same series and size, unless it was skipped.
func (r *Results) Add(m Measurement) {
	switch i, found := r.search(m.Series, m.Keys); {
	case !found:
		r.Measurements = slices.Insert(r.Measurements, i, m)
	case m.Skipped == "" || r.Measurements[i].Skipped != "":
		r.Measurements[i] = m
	}
	r.Rows = r.rows()
}

func (r *Results) search(series string, keys int) (int, bool) {
	order := Series()
	return slices.BinarySearchFunc(r.Measurements, keys, func(m Measurement, keys int) int {
		return cmp.Or(slices.Index(order, m.Series)-slices.Index(order, series), m.Keys-keys)
	})
}

// at returns a measurement, which has no figures if it is missing.
func (r *Results) at(series string, keys int) Measurement {
	if i, found := r.search(series, keys); found {
		return r.Measurements[i]
	}
	return Measurement{}
}

// Encode writes the results as JSON.
func (r *Results) Encode(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", " ")
	return e.Encode(r)
}

// Decode reads what Encode wrote.
func Decode(data []byte) (*Results, error) {
	var read Results
	if json.Unmarshal(data, &read) != nil || read.Settings.Budget == 0 {
		return nil, errors.New("it has no results of askback bench state")
	}
	r := &Results{Machine: read.Machine, Settings: read.Settings}
	for _, m := range read.Measurements {
		if !slices.Contains(Series(), m.Series) || m.Keys < 1 || slices.ContainsFunc(m.caughtUp(), func(ms float64) bool { return ms <= 0 }) {
			return nil, fmt.Errorf("its measurement of series %q with %d keys is invalid", m.Series, m.Keys)
		}
		r.Add(m)
	}
	return r, nil
}
