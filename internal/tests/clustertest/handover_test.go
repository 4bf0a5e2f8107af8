package clustertest

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
)

// handedOver: a word count under load keeps its counts through each kind of handover, with the logins of a secured cluster.
func (f *fixture) handedOver() {
	r := f.submitTo("handed", 2, calm)
	program := func(more ...string) []string {
		return append(append([]string{f.program("counter"), "--", "-out", r.out, "-gate", r.gate, "-rate", strconv.Itoa(calm)}, more...), r.text.pattern())
	}
	try := func(args ...string) ([]byte, error) {
		// Another nimbus may have to take over.
		return f.askback("operate", slices.Insert(args, 1, "--timeout", "60s")...)
	}
	do := func(args ...string) {
		f.t.Helper()
		out, err := try(args...)
		if err != nil {
			f.t.Fatalf("askback %v: %v\n%s", args, err, out)
		}
		f.t.Logf("%s: %s", args[0], out)
	}
	first := r.look().Topology.Instance

	out, err := try(append([]string{"upgrade", r.name}, program("-step", "panic")...)...)
	if said := string(out); err == nil || !strings.Contains(said+err.Error(), "a bad program") {
		f.t.Fatalf("the upgrade to a program that panics: %v\n%s", err, out)
	}
	if is := r.look().Topology; is.Instance != first || is.Status != cluster.Active {
		f.t.Fatalf("after a failed upgrade %s is %s, want %s active", is.Instance, is.Status, first)
	}

	do(append([]string{"upgrade", r.name}, program("-step", "pass")...)...)
	do("rebalance", r.name, "--parallel", "count=3")
	if d := r.look(); len(d.Tasks) != 7 {
		f.t.Errorf("it has %d tasks, want 7", len(d.Tasks))
	}
	do("rollback", r.name)
	do("restore", r.name, "--dry-run")

	file := filepath.Join(f.dir, "handed.savepoint")
	do("savepoint", r.name, file, "--stop")
	f.end(r.name)
	r.name = "moved"
	do(append([]string{"submit", "--name", r.name, "--workers", "2", "--from", file}, program()...)...)

	passes := r.finish()
	r.until("the count is complete", func(d view.Description) bool { return d.Topology.Status == cluster.Completed })
	r.compare(passes)
	f.end(r.name)
}
