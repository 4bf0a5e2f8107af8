package statebench

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"text/tabwriter"

	"github.com/askback/askback/internal/benchrig"
	"github.com/askback/askback/internal/report"
)

// rows returns the measures with a target, as far as their measurements exist.
func (r *Results) rows() (all []benchrig.Row) {
	const small, medium, large = 1_000_000, 10_000_000, 50_000_000
	add := func(title string, must, goal float64, values ...float64) {
		if len(values) > 0 && values[0] > 0 && !math.IsInf(values[0], 0) { // a missing figure is 0
			all = append(all, benchrig.RowOf(title, values, must, goal))
		}
	}
	m := r.at(inMemory, medium)
	add("memory, 10 M keys: peak memory ÷ keys and values", 3.5, 2, float64(m.Peak)/m.bytes())
	for _, name := range []string{diskWorker, diskStandby} {
		add(name+", 50 M keys: peak memory of the worker in MiB", 1024, 512, float64(r.at(name, large).Peak)/(1<<20))
	}
	for _, name := range []string{onDisk, diskWorker} {
		ours, theirs := r.at(name, large), r.at(flinkRocksDB, large)
		add(name+" ÷ flink-rocksdb, 50 M keys: Zipf updates a second", 2, 5, ours.Zipf.PerSecond/theirs.Zipf.PerSecond)
		add(name+" ÷ flink-rocksdb, 50 M keys: uniform updates a second", 1, 2, ours.Uniform.PerSecond/theirs.Uniform.PerSecond)
	}
	add("memory-standby, 10 M keys: SIGKILL until caught up, in ms", 300, 50, r.at(memoryStandby, medium).caughtUp()...)
	add("disk-standby, 10 M keys: SIGKILL until caught up, in ms", 300, 50, r.at(diskStandby, medium).caughtUp()...)
	add("disk-standby: SIGKILL until caught up, 50 M keys ÷ 1 M", 3, 1.2, r.at(diskStandby, large).recovery().Median/r.at(diskStandby, small).recovery().Median)
	add("memory, 1 M keys: kill of the task until caught up, in ms", 400, 150, r.at(inMemory, small).caughtUp()...)

	// These targets hold at any size.
	baseline := map[string]string{diskCached: inMemory, memoryStandby: memoryWorker, diskStandby: diskWorker}
	for _, m := range r.Measurements {
		by := r.at(baseline[m.Series], m.Keys)
		title := fmt.Sprintf("%s ÷ %s, %s: ", m.Series, by.Series, benchrig.KeysText(m.Keys))
		if m.Series == diskCached {
			add(title+"Zipf updates a second", 0.6, 0.9, m.Zipf.PerSecond/by.Zipf.PerSecond)
			add(title+"uniform updates a second", 0.6, 0.9, m.Uniform.PerSecond/by.Uniform.PerSecond)
		} else {
			add(title+"Zipf updates a CPU second", 0.9, 0.98, by.Zipf.CPU/m.Zipf.CPU)
			add(title+"uniform updates a CPU second", 0.9, 0.98, by.Uniform.CPU/m.Uniform.CPU)
		}
	}
	return all
}

// WriteTable writes the measurements, and then the rows.
func (r *Results) WriteTable(w io.Writer) error {
	if len(r.Measurements) == 0 {
		return nil
	}
	rate := func(t Throughput) string {
		if t.PerSecond == 0 {
			return "–"
		}
		return report.Count(t.PerSecond)
	}
	var skipped bytes.Buffer
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(t, "series\tsize\tstate\tuniform/s\tZipf/s\tpeak MiB\tcaught up, ms")
	for _, m := range r.Measurements {
		if m.Skipped != "" {
			fmt.Fprintf(&skipped, "skipped %s with %s: %s\n", m.Series, benchrig.KeysText(m.Keys), m.Skipped)
			continue
		}
		took := "–"
		if k := m.recovery(); k.Median > 0 {
			took = fmt.Sprintf("%.0f (%.0f to %.0f)", k.Median, k.Low, k.High)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", m.Series, benchrig.KeysText(m.Keys), sizeText(m.bytes()), rate(m.Uniform), rate(m.Zipf), m.Peak>>20, took)
	}
	fmt.Fprintln(t, &skipped)
	if err := t.Flush(); err != nil {
		return err
	}
	return benchrig.WriteRows(w, r.Rows)
}
