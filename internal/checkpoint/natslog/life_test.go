package natslog_test

import (
	"testing"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/must"
)

// A task that is cancelled does not wait for the answer to its last append.
func TestStopIsNotedBehindAppendsUnderWay(t *testing.T) {
	nc := connect(t, serve(t))
	l := open(t, nc, natslog.Options{Prefix: "askback", Topology: "job"})
	const subject = "askback.job.log.out.0"
	for round := range 10 {
		for range 500 {
			must.Do(t, nc.Publish(subject, []byte("entry")))
		}
		must.Do(t, l.NoteStop(t.Context(), natslog.Stop{Drained: true}))
		if got, want := int(l.Life().Stop.At), 500*(round+1); got != want {
			t.Fatalf("the stop is noted at %d, want %d", got, want)
		}
	}
}
