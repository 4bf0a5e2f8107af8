package main

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// Every job of Askback's has the right results, and no commit is wrong.
func TestBenchTables(t *testing.T) {
	suite.System(t)
	r := benchTables(t, "--peers none --kills 5 --rate 50 --duration 1s --transaction 5000")
	if len(r.Rows) != 25 || r.Rows[0].Reached != "must" || r.Figures["kills-large"][0] < 5 {
		t.Errorf("want 25 rows, no wrong commit, and a large one before each kill: %+v", r)
	}
}

func TestBenchTablesFlink(t *testing.T) {
	suite.System(t)
	if !nightly.Long() {
		t.Skip("only in the nightly run: it builds and starts a second version of Flink")
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		suite.Lacks(t, "the peer needs Java 17 and Maven: install the Debian package maven")
	}
	if r := benchTables(t, "--only rate"); len(r.Rows) != 3 || r.Rows[0].Must != 2 {
		t.Errorf("want a ratio and two rates: %+v", r)
	}
}

func benchTables(t *testing.T, flags string) (r bench.Tables) {
	t.Parallel()
	out, progress, err := compared(t.Context(), strings.Fields("bench tables --json --rows 1000 --changes 2000 "+flags)...)
	if t.Log(progress); strings.Contains(progress, "there is no initdb") {
		suite.Lacks(t, "install the Debian package postgresql")
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return r
}

func TestBenchTablesRefuses(t *testing.T) {
	for _, flag := range []string{"--only=cpu", "--peers=storm", "--repeat=0", "--rows=1500", "--changes=0", "--kills=0", "--rate=0", "--duration=1ms", "--transaction=0", "--budget=1MiB", "--parallel=0"} {
		name, _, _ := strings.Cut(flag, "=")
		if _, _, err := compared(t.Context(), "bench", "tables", flag); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
