package bench

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/xml"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCheckFindsWrongState(t *testing.T) {
	const keys = 100
	for name, harm := range map[string]func(values []value){
		"":                  func([]value) {},
		"a lost key":        func(v []value) { v[7] = value{} },
		"lost updates":      func(v []value) { v[7] = value{}; v[7].rewrite(7) },
		"a repeated update": func(v []value) { v[7].rewrite(7) },
		"swapped values":    func(v []value) { v[7], v[8] = v[8], v[7] },
		"a changed bit":     func(v []value) { v[7][95] ^= 0x80 },
	} {
		var s stateOracle
		var job checksum
		values := make([]value, keys)
		offer := func(p pattern, n int64) error {
			s.offered = s.begin(p) + n
			for offered, record := s.input(); job.Records < offered; {
				key := record(job.Records) & keyMask
				job.add(values[key].rewrite(key))
			}
			result, _ := binary.Append(nil, binary.BigEndian, job.result())
			if s.take(time.Time{}, result) != nil || s.take(time.Time{}, result) == nil {
				t.Fatal("want a result to be taken once")
			}
			return s.check(keys)
		}
		if offer(inserts(0), keys) != nil || offer(uniform(keys, 1), 1000) != nil {
			t.Fatal("right values fail the check")
		}
		harm(values)
		if err := offer(spread(keys, keys), keys); (err == nil) != (name == "") {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestValuesDoNotCompress(t *testing.T) {
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression)
	for key := range uint32(1000) {
		var v value
		v.rewrite(key)
		_, _ = w.Write(v[:])
	}
	if _ = w.Close(); packed.Len() < 96_000 {
		t.Errorf("100,000 bytes became %d", packed.Len())
	}
}

func TestZipf(t *testing.T) {
	const keys, draws = 100_000, 1_000_000
	counts, draw, total := make([]float64, keys), zipf(keys, 1), 0.0
	for i := range int64(draws) {
		counts[draw(i)]++
	}
	for rank := range keys {
		total += math.Pow(float64(rank+1), -1.1)
	}
	var got, want float64
	for rank := range int64(keys) {
		got += counts[rank*2654435761%keys] / draws
		if want += math.Pow(float64(rank+1), -1.1) / total; math.Abs(got-want) > 0.003 {
			t.Fatalf("the first %d keys have a share of %.4f, want %.4f", rank+1, got, want)
		}
	}
}

func TestRecoveryEndsWithAFreshResult(t *testing.T) {
	l := steadyLoad{first: 5000, rate: 1000}
	at := func(ms time.Duration) time.Time { return l.began.Add(ms * time.Millisecond) }
	arrivals := []arrival{{at(101), 5100}, {at(300), 5150}, {at(320), 5300}, {at(330), 5320}, {at(340), 5339}}
	for n := range len(arrivals) + 1 {
		r, ended := l.recovery(arrivals[:n], at(100), 5100, 2*time.Millisecond)
		if ended != (n > 3) || ended && r != (recovery{Resumed: 200, CaughtUp: 230, Latency: 2}) {
			t.Errorf("after %d arrivals: %+v, %v", n, r, ended)
		}
	}
}

func TestRowsAndChart(t *testing.T) {
	var r State
	r.Machine.CPU = "<A & B>"
	for _, m := range []stateRun{
		{Series: diskStandby, Keys: 50e6, Peak: 600 << 20, Recoveries: []recovery{{CaughtUp: 80}}},
		{Series: diskStandby, Keys: 1e6, Recoveries: []recovery{{CaughtUp: 10}, {CaughtUp: 90}, {CaughtUp: 20}}, Zipf: throughput{1, 200}},
		{Series: diskStandby, Keys: 1e6, Skipped: "keeps the figures"},
		{Series: diskWorker, Keys: 1e6, Zipf: throughput{1, 190}, Uniform: throughput{1, 1}},
		{Series: onDisk, Keys: 50e6, Zipf: throughput{600, 1}, Uniform: throughput{1, 1}},
		{Series: flinkRocksDB, Keys: 50e6, Zipf: throughput{100, 1}},
		{Series: inMemory, Keys: 10e6, Peak: 1},
		{Series: inMemory, Keys: 10e6, Peak: 3240e6},
	} {
		r.add(m)
	}
	var medians []float64
	var reached []string
	for _, row := range rowsOf(r.scores()) {
		medians, reached = append(medians, row.Median), append(reached, row.Reached)
	}
	if !slices.Equal(medians, []float64{3, 600, 6, 4, 0.95}) || strings.Join(reached, " ") != "must must goal neither must" {
		t.Errorf("rows: %+v", rowsOf(r.scores()))
	}
	var svg bytes.Buffer
	_ = r.writeChart(&svg)
	var chart struct {
		Points []struct {
			X float64 `xml:"cx,attr"`
			Y float64 `xml:"cy,attr"`
		} `xml:"circle"`
	}
	err := xml.Unmarshal(svg.Bytes(), &chart)
	if p := chart.Points; err != nil || len(p) != 2 || !slices.IsSorted([]float64{left, p[0].X, p[1].X, right}) || !slices.IsSorted([]float64{top, p[1].Y, p[0].Y, bottom}) {
		t.Errorf("want two rising points within the plot: %v, %v", p, err)
	}
}

func TestTooLargeIsSkipped(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it needs Linux")
	}
	r, run := &stateSuite{Series: []string{memoryStandby}, Keys: []int{math.MaxInt32}}, testRunner(t)
	err := r.measure(run)
	if err != nil || len(run.failed) > 0 || !strings.Contains(r.Measurements[0].Skipped, "1.39 TB of free memory") {
		t.Errorf("%+v, %v", r.Measurements, err)
	}
}
