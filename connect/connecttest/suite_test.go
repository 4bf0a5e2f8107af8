package connecttest_test

import (
	"math/rand/v2"
	"regexp"
	"testing"
	"time"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/internal/testkit/natstest"
)

func TestMain(m *testing.M) { natstest.Run(m) }

func TestSoundConnectors(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T){
		"bounded": source(none, false).Test, "live": source(none, true).Test,
		"exactly once": sink(none, false).Test, "at least once": sink(none, true).Test,
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
}

// Each planted bug fails the case that is meant for it, with a message that names it.
func TestBrokenConnectors(t *testing.T) {
	t.Parallel()
	type verdict func(t *testing.T, name string, seed uint64, wait time.Duration) string
	src := func(b bug, live bool) verdict {
		return func(t *testing.T, name string, seed uint64, wait time.Duration) string {
			return connecttest.Verdict(t, source(b, live), name, seed, wait)
		}
	}
	snk := func(b bug) verdict {
		return func(t *testing.T, name string, seed uint64, wait time.Duration) string {
			return connecttest.Verdict(t, sink(b, false), name, seed, wait)
		}
	}
	const soon = 1500 * time.Millisecond // for a case that can fail only by waiting in vain
	for _, x := range []struct {
		bug       string
		run       verdict
		testCase  string
		wait      time.Duration
		complaint string
	}{
		{"source ignores the position", src(ignoresPosition, false), "task_kills", 0, "twice|same values"},
		{"source ignores the position", src(ignoresPosition, true), "resume", 0, "twice|same values"},
		{"source skips a record", src(skipsOne, false), "resume", 0, "was due|same values"},
		{"source swaps records", src(swapsRecords, false), "plain", 0, "must keep the order"},
		{"source resets silently", src(resetsSilently, true), "damage", 0, "twice|same values"},
		{"source ends silently", src(endsSilently, false), "damage", 0, "neither an error nor a problem"},
		{"source takes an outage for the end", src(outageIsEnd, false), "outage", 0, "ended without an error"},
		{"source fails in an outage", src(outageIsFailure, false), "outage", 0, "bolt.Outage"},
		{"live source blames a record", src(outageIsBadRecord, true), "outage", 0, "has no bad record"},
		// A bounded source is restored in the outage, so it may blame a record that it has emitted before.
		{"source blames a record", src(outageIsBadRecord, false), "outage", 0, "has no bad record|same values"},
		{"source skips a bad record", src(skipsBadRecord, true), "bad_records", 0, "Batch.Reject"},
		{"source shows the secret", src(showsSecret, false), "bad_login", 0, "the secret is in"},
		{"source leaves a goroutine", src(leaksGoroutine, false), "goroutines", time.Millisecond, `(?s)goroutines are left.*client\).Open`},
		{"source hides an outage", src(hidesOutage, true), "outage", soon, "has waited .* for a problem"},

		{"sink ignores the position", snk(ignoresPosition), "no_snapshot", 0, "twice|lacks"},
		{"sink commits records, then the position", snk(recordsFirst), "task_kills", 0, "twice"},
		{"sink commits the position, then records", snk(positionFirst), "task_kills", 0, "missing"},
		{"sink does not fence", snk(noFencing), "zombie", 0, "replaced.*twice"},
		{"sink loses the checksums", snk(dropsSums), "log_went_back", 0, "no run has failed.*twice"},
		{"sink loses the checksums", snk(dropsSums), "changed_program", 0, "no run has failed.*twice"},
		{"sink loses the checksums", snk(dropsSums), "two_jobs", 0, "no run has failed.*twice"},
		{"sink swaps records", snk(swapsRecords), "plain", 0, "out of order"},
		{"sink keeps its position elsewhere", snk(keepsPosition), "damage", 0, "neither an error nor a problem.*missing"},
		{"sink fails in an outage", snk(outageIsFailure), "outage", 0, "bolt.Outage"},
		{"sink blames a value", snk(outageIsBadRecord), "outage", 0, "not at fault"},
		{"sink hides an outage", snk(hidesOutage), "outage", 0, "takes a failure for success"},
		{"sink shows the secret", snk(showsSecret), "bad_login", 0, "the secret is in"},
	} {
		t.Run(x.bug+"/"+x.testCase, func(t *testing.T) {
			t.Parallel()
			// A kill may miss the moment, and the runtime may notice a bug first.
			for try := 1; ; try++ {
				seed := rand.Uint64()
				got := x.run(t, x.testCase, seed, x.wait)
				t.Logf("seed %d: %q", seed, got)
				if regexp.MustCompile(x.complaint).MatchString(got) {
					return
				}
				if try == 20 {
					t.Fatalf("no verdict matches %q", x.complaint)
				}
			}
		})
	}
}
