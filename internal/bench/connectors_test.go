package bench

import (
	"fmt"
	"math"
	"testing"
)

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
