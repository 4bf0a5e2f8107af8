package bench

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// results are those of n orders, by way of their JSON.
func results(t *testing.T, n int) (all []string) {
	sums := map[revenue]int64{}
	for i := range n {
		var o order
		text := appendOrder(nil, i)
		if err := json.Unmarshal(text, &o); err != nil || len(text) < 150 || len(text) > 220 || indexOf(text) != i {
			t.Fatalf("order %d: %s: %v", i, text, err)
		}
		sums[revenue{Shop: o.Shop, Minute: o.Time - o.Time%perMinute}] += o.Cents
	}
	for minute := int64(epoch); minute < epoch+int64(n); minute += perMinute {
		for _, shop := range shopNames {
			all = append(all, fmt.Sprintf(`{"shop":%q,"minute":%d,"cents":%d}`, shop, minute, sums[revenue{shop, minute, 0}]))
		}
	}
	return all
}

func TestTally(t *testing.T) {
	const n = perMinute + shops
	all := results(t, n)
	for _, test := range []struct {
		results []string
		cut     bool
		want    string
	}{
		{all, false, "<nil>"},
		{all[:1500], true, "<nil>"},
		{all[:1500], false, "shop-500 in minute 1 is missing"},
		{all[1:], true, "shop-000 in minute 0 is missing"},
		{[]string{all[7], all[7]}, true, "came twice"},
		{[]string{strings.Replace(all[0], `"cents":`, `"cents":1`, 1)}, true, "is wrong"},
		{[]string{`{"shop":"x"}`}, true, "no shop and minute"},
	} {
		tally := newTally(n, false)
		var err error
		for i := 0; i < len(test.results) && err == nil; i++ {
			err = tally.add([]byte(test.results[i]))
		}
		if test.cut {
			tally.cut()
		}
		if err == nil {
			err = tally.gaps()
		}
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
	}
}

// A result that was overtaken at the cut is owed until it comes. Those that come meanwhile add no debt.
func TestTallyOfOvertakenResults(t *testing.T) {
	all, tally := results(t, 2*perMinute), newTally(2*perMinute, false)
	must.Do(t, tally.add([]byte(all[shops+2])))
	tally.cut()
	must.Do(t, tally.add([]byte(all[shops+3])))
	if err := tally.gaps(); !strings.Contains(fmt.Sprint(err), "shop-002 in minute 0 is missing") {
		t.Errorf("before it has come: %v", err)
	}
	must.Do(t, tally.add([]byte(all[2])))
	must.Do(t, tally.gaps())
}

// A slow first half does not count, and neither does how polls cut a commit up.
func TestLateRate(t *testing.T) {
	var points []point
	orders := 0.0
	for second := range 31 {
		burst, polls := 1000.0, 1+second%3
		if second < 14 {
			burst = 10
		}
		for range polls {
			orders += burst / float64(polls)
			points = append(points, point{float64(second), orders})
		}
	}
	if got := lateRate(points); math.Abs(got-1000) > 5 {
		t.Errorf("%v a second, want 1000", got)
	}
}

func TestConnectorRows(t *testing.T) {
	r := Connectors{Figures: map[string][]float64{
		"file-askback": {8, 30, 10, 99}, "file-loop": {2, 10, 2}, "kafka-askback": {1}, "latency-p99": {151}, "idle-kafka": {2, 4},
	}}
	got := fmt.Sprint(rowsOf(r.scores()))
	want := "[{JSON file, ÷ a plain loop 4 3 5 3.5 6 must} {Kafka to Kafka, p99 in ms 151 151 151 150 60 neither} " +
		"{idle Kafka source, CPU in ms/s 3 2 4 8 3 goal}]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
