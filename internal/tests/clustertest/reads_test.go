package clustertest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestReadsLeaveEvents has a user of its own for each command that hands out a job's data.
func TestReadsLeaveEvents(t *testing.T) {
	suite.System(t)
	t.Parallel()
	f := start(t)
	r := f.submitTo("counts", 3, calm)
	const key = "Zq7Xw4Vn9Kp2"
	reads := []struct {
		args  []string
		reads string
	}{
		{[]string{"state", r.name, "count"}, "the state of count"},
		{[]string{"keys", r.name, "count"}, "the frequent keys of count"},
		{[]string{"tap", r.name, "split>count", "--count", "1"}, "the tuples from split to count"},
		{[]string{"replay", r.name, "count.0", "--output", filepath.Join(f.dir, "log")}, "the task log of count"},
		{[]string{"savepoint", r.name, filepath.Join(f.dir, "saved")}, "a savepoint, with the state of all steps"},
	}
	var want []string
	for _, read := range reads {
		user := "reader-" + read.args[0]
		f.run("auth", "add", f.keys(), user, "--role", "operate")
		if out, err := f.askback("user-"+user, read.args...); err != nil {
			t.Fatalf("%v: %v\n%s", read.args, err, out)
		}
		want = append(want, user+" reads "+read.reads)
		if read.args[0] == "state" { // another read of the same step leaves no further event
			_, _ = f.askback("user-"+user, "state", r.name, "count", key) // there is no such key
		}
	}
	viewer := *f
	viewer.operator = f.connect("view")
	var events []view.Event
	f.eventually(10*time.Second, "the last read has its event", func() bool {
		events = viewer.explain(r.name)
		return slices.ContainsFunc(events, func(e view.Event) bool { return e.Text == want[len(want)-1] })
	})
	times := map[string]int{}
	for _, e := range events {
		if e.Kind == cluster.DataRead && strings.HasPrefix(e.Text, e.By+" ") {
			times[e.Text]++
		}
	}
	for _, text := range want {
		if times[text] != 1 {
			t.Errorf("%d events say %q, want 1: %v", times[text], text, times)
		}
	}
	if all := fmt.Sprint(events); strings.Contains(all, key) {
		t.Errorf("an event has the key: %s", all)
	}
}
