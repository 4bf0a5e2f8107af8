package bench

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench/rig"
	tests "github.com/askback/askback/internal/testkit/suite"
)

// A wrong commit in one round shows, although the median is 0.
func TestTableRows(t *testing.T) {
	r := Tables{Options: tablesOptions{Rate: 1000}, Errors: map[string]string{"memory": "no room"}, Figures: map[string][]float64{
		"kills-wrong": {0, 2, 0}, "rate-askback": {60}, "rate-flink": {10}, "latency-p99": {40}, "cost-top": {10}, "cost-top-group": {16},
	}}
	var page rig.Page
	r.print(&page)
	got := strings.Join(strings.Fields(page.String()), " ")
	for _, want := range []string{
		"never existed 0.000 0.000 to 2.00 3",
		"÷ Flink CDC 6.00 6.00 to 6.00 1",
		"at 1000 a second, p99 40.0 ms 40.0 to 40.0 1",
		"top: in a group 10 times as large 1.600 × 1.600 to 1.600 1",
		"memory – not measured: no room",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, &page)
		}
	}
}

// The trigger sees a commit with half a transfer, and not the steps within a whole one.
func TestWitness(t *testing.T) {
	tests.System(t)
	r := &runner{ctx: t.Context()} // PostgreSQL's user could not enter the directory of testRunner
	err := r.try(measurement{script: func(trial *trial) {
		db := trial.startPostgres()
		db.do(schema)
		db.do(witness)
		db.do("INSERT INTO totals SELECT i, 5 FROM generate_series(1, 20) i")
		db.do("UPDATE totals SET cents = 0 WHERE region = 1; UPDATE totals SET cents = 10 WHERE region = 2")
		db.do("DELETE FROM totals WHERE region = 2")
		db.do("UPDATE totals SET cents = 10 WHERE region = 1")
		if wrong, commits, large := db.witnessed(100); wrong != 1 || commits != 4 || large != 1 {
			t.Errorf("%v wrong and %v large of %v commits, want 1 and 1 of 4", wrong, large, commits)
		}
	}})
	if err != nil && strings.Contains(err.Error(), "there is no initdb") {
		tests.Lacks(t, "install the Debian package postgresql")
	}
	if err != nil {
		t.Fatal(err)
	}
}
