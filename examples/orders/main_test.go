package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
)

// Each shop and minute has its revenue once, although tasks are killed.
func TestRevenue(t *testing.T) {
	var d demo
	top, err := d.start()
	if err != nil {
		t.Fatal(err)
	}
	defer d.cluster.Close()
	if report, err := askback.Run(t.Context(), top, faults.Kill(3, 1)); err != nil || report.Kills == 0 {
		t.Fatalf("%v; %+v", err, report)
	}
	var printed bytes.Buffer
	if err := d.print(&printed); err != nil {
		t.Fatal(err)
	}
	want, got := map[string]int64{}, map[string]int64{}
	for i := range demoOrders {
		want[order(i).Shop+order(i).Time.Format(" 15:04")] += order(i).Cents
	}
	for line := range bytes.Lines(printed.Bytes()) {
		var r Revenue
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatal(err)
		}
		got[r.Key+r.Start.UTC().Format(" 15:04")] += r.Value
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}
