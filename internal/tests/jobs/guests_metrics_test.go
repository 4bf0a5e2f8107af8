package jobs

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A scraper fails its test if a counter goes back.
type scraper struct {
	t        *testing.T
	registry *prometheus.Registry
	highest  map[string]float64 // by series
}

// sum scrapes, and adds up the series of a metric that are of one topology. It returns -1 if there are none.
func (s *scraper) sum(metric, topology string) float64 {
	s.t.Helper()
	sum := -1.0
	for _, family := range must.Get(s.registry.Gather()) {
		for _, m := range family.GetMetric() {
			series, its := family.GetName(), false
			for _, label := range m.GetLabel() {
				series += " " + label.GetValue()
				its = its || label.GetName() == "topology" && label.GetValue() == topology
			}
			if !its {
				continue
			}
			count := m.GetCounter().GetValue()
			if count < s.highest[series] {
				s.t.Fatalf("%s went from %v to %v", series, s.highest[series], count)
			}
			s.highest[series] = count
			if family.GetName() == metric {
				sum = max(sum, 0) + count + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func TestTwoJobsInOneRegistry(t *testing.T) {
	t.Parallel()
	const consumed, ready = "askback_task_consumed_tuples_total", "askback_run_ready"
	var a, b askback.Health
	s := &scraper{t, prometheus.NewPedanticRegistry(), map[string]float64{}}
	s.registry.MustRegister(collectors.NewGoCollector(), collectors.NewBuildInfoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), a.Collector(), b.Collector())
	if got := s.sum(ready, "a"); got != -1 {
		t.Errorf("before the first run, %s is %v", ready, got)
	}

	controls := make(chan *faults.Controller, 1)
	control := faults.Control(func(c *faults.Controller) { controls <- c })
	dir := askback.WithDir(t.TempDir())
	first := startGuest(t, guestCounting("a", "k", 1), dir, askback.WithHealth(&a), control)
	other := startGuest(t, guestCounting("b", "k", 1), askback.WithHealth(&b))
	first.until("a consumes", func() bool { return s.sum(consumed, "a") > 200 && s.sum(ready, "a") == 1 })
	other.until("b consumes", func() bool { return s.sum(consumed, "b") > 0 && s.sum(ready, "b") == 1 })
	(<-controls).Kill(msgid.Alias{Operator: "count"})
	before := s.sum(consumed, "a")
	first.until("a goes on", func() bool { return s.sum(consumed, "a") > before+200 })

	before = s.sum(consumed, "a")
	_ = first.stop()
	if got := s.sum(ready, "a"); got != 0 {
		t.Errorf("after the run, %s is %v", ready, got)
	}
	next := startGuest(t, guestCounting("a", "k", 1), dir, askback.WithHealth(&a))
	next.until("the next run counts on", func() bool { return s.sum(consumed, "a") > before })
}
