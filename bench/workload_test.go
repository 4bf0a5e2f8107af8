package bench

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// short is a measurement that takes half a second.
func short(workload, strategy string) *Spec {
	return &Spec{
		Workload: workload, Strategy: strategy, Parallel: 2, Hops: 3, Seed: 1,
		Duration: 300 * time.Millisecond, Warmup: 50 * time.Millisecond, TextLimit: 1 << 20, Small: true,
	}
}

// measured runs a measurement in this process and returns its messages.
func measured(t testing.TB, s *Spec) (told []message, last end) {
	t.Helper()
	var out bytes.Buffer
	if err := Measure(t.Context(), s, &out); err != nil {
		t.Fatal(err)
	}
	for d := json.NewDecoder(&out); ; {
		var m message
		err := d.Decode(&m)
		if errors.Is(err, io.EOF) {
			return told, last
		}
		if err != nil {
			t.Fatal(err)
		}
		if told = append(told, m); m.End != nil {
			last = *m.End
		}
	}
}

// Every workload, as fast as can be and at a rate, brings each result once.
func TestWorkloads(t *testing.T) {
	suite.System(t)
	for _, w := range Workloads {
		nexmark := strings.HasPrefix(w.Name, "nexmark-") || w.Name == "relay-fused" // the results of Nexmark are checked by package queries
		for name, rate := range map[string]float64{"max": 0, "paced": 20_000} {
			fewer := w.Name == "wordcount-combined" || w.Name == "wordcount-typed" || w.Name == "keyed-typed" || strings.HasPrefix(w.Name, "visits") // the sources count the throughput, and nothing is timed
			if nexmark && rate > 0 && w.Name != "nexmark-q0" {
				continue // the queries have one source, which is what keeps to the rate
			}
			t.Run(w.Name+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := short(w.Name, "backtrack")
				s.Rate = rate
				if rate == 0 { // it takes all processors for as long as it lasts
					s.Duration = nightly.Pick(100*time.Millisecond, s.Duration)
				}
				var st *steady
				var last *Sample
				var e end
				// On a busy machine a short run may be over before its tasks have begun. A longer one follows then; a wrong result fails at once.
				for empty := true; empty; s.Duration *= 4 {
					if s.Duration > 10*time.Second {
						t.Fatalf("steady: %+v, end: %+v", st, e)
					}
					var told []message
					told, e = measured(t, s)
					if e.Err != "" || e.Checked == nexmark || e.Verdict.Lost != 0 || e.Verdict.Duplicated != 0 {
						t.Fatalf("%+v", e)
					}
					for _, m := range told {
						st, last = cmp.Or(m.Steady, st), cmp.Or(m.Sample, last)
					}
					empty = st == nil || st.Results <= 0 || st.Latency.Timed == 0 && !nexmark && !fewer || st.CPU <= 0 || st.Data.Messages == 0 && !nexmark ||
						st.Log.Messages == 0 && w.Name == "relay" || e.Verdict.Expected == 0 != nexmark
				}
				if last == nil || last.Results != e.Verdict.Expected && !nexmark && !fewer {
					t.Errorf("the sinks showed %+v, expected %d", last, e.Verdict.Expected)
				}
			})
		}
	}
}

// Without a fault every strategy brings each result once.
func TestContenders(t *testing.T) {
	suite.System(t)
	for _, name := range Contenders() {
		if plain(name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := short("wordcount", name)
			s.Rate = 5000
			_, e := measured(t, s)
			if !e.Checked || e.Verdict.Lost != 0 || e.Verdict.Duplicated != 0 || e.Verdict.Expected == 0 {
				t.Errorf("%+v", e)
			}
		})
	}
}

// A run at a rate that is too high ends a while after its time, and is judged by the tuples that were emitted.
func TestRateTooHigh(t *testing.T) {
	suite.System(t)
	s := short("relay", "backtrack")
	s.Rate, s.Duration = 50e6, 100*time.Millisecond
	began := time.Now()
	_, e := measured(t, s)
	if !e.Checked || e.Verdict.Lost != 0 || e.Verdict.Duplicated != 0 || e.Verdict.Expected == 0 || time.Since(began) > grace+10*time.Second {
		t.Errorf("%+v after %v", e, time.Since(began))
	}
}

// BenchmarkWorkloads runs each workload for five seconds in this process, so that it can be profiled:
//
//	go test ./bench -run '^$' -bench 'Workloads/visits-timed$' -cpuprofile cpu.prof
func BenchmarkWorkloads(b *testing.B) {
	for _, w := range Workloads {
		b.Run(w.Name, func(b *testing.B) {
			for b.Loop() {
				told, e := measured(b, &Spec{Workload: w.Name, Strategy: "backtrack", Parallel: 2, Hops: 3, Seed: 1, Warmup: time.Second, Duration: 4 * time.Second})
				if e.Err != "" {
					b.Fatal(e.Err)
				}
				for _, m := range told {
					if st := m.Steady; st != nil {
						b.ReportMetric(float64(st.Results)/st.Seconds, w.Unit+"/s")
						b.ReportMetric(float64(st.CPU)/float64(st.Results), "ns/op")
					}
				}
			}
		})
	}
}
