package httpsink_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/format"
)

// refuses sends events to a server, and reports whether the job fails. Its error must contain a text.
func refuses(t *testing.T, s *receiver, c httpsink.Config, in []event, text string) bool {
	t.Helper()
	j := declare(t, in, s.sink(c))
	j.step.Parallel(1)
	return j.withDeadLetters().start().failsWith(text)
}

// failsWith reports whether the job fails. Its error must contain a text, and blame no value.
func (j *job) failsWith(text string) bool {
	j.t.Helper()
	err := j.wait()
	if err != nil && (!strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "--skip")) {
		j.t.Fatalf("error %v, want one with %q", err, text)
	}
	return err != nil
}

func TestEqualRecordsFailUnderDistinct(t *testing.T) {
	t.Parallel()
	const text = "equal records"
	c := modes["lines"]
	twice := append(events(100, 3), events(2, 3)...)
	if refuses(t, receive(t, nil), c, twice, text) {
		t.Error("the job fails without Distinct")
	}
	c.Distinct = "events"
	if !refuses(t, receive(t, nil), c, twice, text) {
		t.Error("the job succeeds")
	}
	var requests atomic.Int32
	troubled := receive(t, func(w http.ResponseWriter, r *http.Request, batch []keyedEvent) int {
		if requests.Add(1)%3 == 0 {
			return http.StatusServiceUnavailable
		}
		return refusing(400, func(e event) bool { return e.N <= 2 })(w, r, batch)
	})
	if refuses(t, troubled, c, twice, text) {
		t.Error("the job fails for retries, halved batches or rejected values")
	}
}

func TestBodyWithoutKeysIsRefused(t *testing.T) {
	t.Parallel()
	body := func(id func([]byte) []byte) func([]byte, []httpsink.Value) []byte {
		return func(dst []byte, values []httpsink.Value) []byte {
			for _, v := range values {
				dst = fmt.Appendf(dst, "{\"id\":%q,%s\n", id(v.ID), v.Record[1:])
			}
			return dst
		}
	}
	without := body(func([]byte) []byte { return nil })
	for name, x := range map[string]struct {
		httpsink.Config
		want bool
	}{
		"without":     {httpsink.Config{Body: without}, true},
		"with":        {httpsink.Config{Body: body(bytes.Clone)}, false},
		"converted":   {httpsink.Config{Body: body(bytes.ToUpper)}, false},
		"a part":      {httpsink.Config{Body: body(func(id []byte) []byte { return id[24:] })}, false},
		"KeyField":    {httpsink.Config{Body: without, KeyField: "id"}, false},
		"AtLeastOnce": {httpsink.Config{Body: without, AtLeastOnce: true}, false},
	} {
		x.MaxValues = 5
		s := receive(t, nil)
		if got := refuses(t, s, x.Config, events(20, 3), "Value.ID"); got != x.want || got && len(s.events()) > 0 {
			t.Errorf("%s: refused: %t, after %d events", name, got, len(s.events()))
		}
	}
}

func TestInsertWithoutWaitingIsRefused(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]bool{
		"async_insert=1&wait_for_async_insert=0":                           true,
		"query=INSERT+INTO+t+SETTINGS+wait_for_async_insert+%3D+false+...": true,
		"async_insert=1&wait_for_async_insert=1":                           false,
		"async_insert=0&wait_for_async_insert=0":                           false,
		"async_insert=1":                                                   false,
	} {
		c := httpsink.Config{URL: "/?" + query}
		if got := refuses(t, receive(t, nil), c, events(1, 1), "wait_for_async_insert"); got != want {
			t.Errorf("%s: refused: %t", query, got)
		}
	}
}

// The first run gets no answer for its last value, and crashes. Each run has the same program.
func TestReplayThatDiffersFails(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		changed   int // the event whose record differs in the replay; 0: none
		distinct  string
		snapshots time.Duration
	}{
		"the same":                  {0, "", time.Hour},
		"the same, with snapshots":  {0, "", time.Millisecond},
		"an accepted value":         {17, "", time.Hour},
		"the last value":            {40, "", time.Hour},
		"the last, with snapshots":  {40, "", time.Millisecond},
		"a record that is Distinct": {17, "events", time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in, dir := events(40, 3), askback.WithDir(t.TempDir())
			s := receive(t, refusing(503, func(e event) bool { return e.N == len(in) }))
			run := func(changed int, risks bool) *job {
				c := httpsink.Config{URL: s.URL, Distinct: x.distinct, RiskDuplicates: risks}
				j := declare(t, in, httpsink.Sink(c, changing(changed)))
				j.step.Parallel(1)
				return j.start(dir, askback.WithSnapshotEvery(x.snapshots))
			}
			j := run(0, false)
			j.outage()
			j.halt()
			s.set(nil)
			failed := run(x.changed, false).failsWith(fmt.Sprint("#", x.changed, " has another record"))
			if failed != (x.changed != 0) || len(s.events()) > len(in) {
				t.Fatalf("failed: %t, with %d events", failed, len(s.events()))
			}
			if !failed {
				return
			}
			// Either remedy works: the earlier program, or the option.
			if risks := x.distinct != ""; risks {
				run(x.changed, true).finish()
				in = append(in, event{})
			} else {
				run(0, false).finish()
			}
			if len(s.events()) != len(in) {
				t.Errorf("%d events, want %d", len(s.events()), len(in))
			}
		})
	}
}

// The values stay in flight through two rescales in an outage.
func TestRecordThatDiffersAfterASavepointFails(t *testing.T) {
	t.Parallel()
	for _, changed := range []int{0, 17} {
		t.Run(fmt.Sprint(changed), func(t *testing.T) {
			t.Parallel()
			s := receive(t, always(http.StatusServiceUnavailable))
			run := func(changed, tasks int, options ...askback.Option) *job {
				c := httpsink.Config{URL: s.URL, Batch: httpsink.Lines, KeyField: "id"}
				j := declare(t, events(40, 3), httpsink.Sink(c, changing(changed)).Key(keyOf))
				j.step.Parallel(tasks)
				return j.start(options...)
			}
			j := run(0, 1)
			j.outage()
			file := save(j)
			file = save(run(0, 3, askback.WithSavepoint(file), writeAgain))
			s.set(nil)
			j = run(changed, 2, askback.WithSavepoint(file), writeAgain)
			if failed := j.failsWith("has another record than"); failed != (changed != 0) {
				t.Errorf("failed: %t", failed)
			}
		})
	}
}

// changing is a format in which one event has another record than in changing(0).
func changing(n int) format.Format[event] {
	return format.Func(nil, func(dst []byte, e event) ([]byte, error) {
		return fmt.Appendf(dst, `{"N":%d,"Text":"%t"}`, e.N, e.N == n), nil
	})
}
