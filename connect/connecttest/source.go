package connecttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/stream"
)

// A Source describes a source to the suite. New, Open and Text are required.
type Source[T any] struct {
	// New makes an empty input with Partitions partitions, which ends with t.
	New func(t *testing.T) Outside
	// Open returns a source that reads all partitions from their beginning. It is called for each
	// run, also in a child process. It leaves refused credentials for the source to report.
	Open func(t *testing.T, address string) stream.Source[T]
	// Text returns the record that a value was made of.
	Text func(v T) string
	// Live declares that the source follows its input for ever. Otherwise it must end behind the
	// records that were there when it began.
	Live bool
	// Skip has the cases that are not to run, by name, each with the reason.
	Skip map[string]string
}

// Test runs the cases as subtests of t.
func (s Source[T]) Test(t *testing.T) {
	t.Helper()
	if s.New == nil || s.Open == nil || s.Text == nil {
		t.Fatal("connecttest: a Source needs New, Open and Text")
	}
	s.connector().test(t)
}

func (s Source[T]) connector() *connector {
	return &connector{
		outside: s.New, declare: s.declare, skip: s.Skip, live: s.Live, each: 2500,
		cases: slices.Concat(killCases, []testCase{{"rescale", s.rescale}, {"live", live}, {"bad_records", badRecords}}, outsideCases),
	}
}

// deadLetter begins the text that stands for one.
const deadLetter = "dead letter "

// declare declares: source, tap ─► recorder.
func (s Source[T]) declare(t *testing.T, top *stream.Topology, set settings, p *probe) {
	source := s.Open(t, set.Address)
	// The cases test how a source reads again, which one that logs ahead seldom does.
	values := stream.From(top, sourceName(set.Renames), source).Parallel(set.Tasks).LogAhead(false)
	texts := stream.Map(values, "text", func(v T) string { return p.tap(strings.Clone(s.Text(v))) })
	if _, can := source.(reading.Partitioned); can && set.Policy {
		texts = stream.Merge(texts, stream.Map(stream.DeadLetters[[]byte](values), "dead", func(d stream.Dead[[]byte]) string {
			return fmt.Sprintf("%s%.200q at %.200q: %.500q", deadLetter, d.Value, d.ID, d.Reason)
		}))
	}
	stream.To(texts.Global(), "recorder", recorder{probe: p}).Parallel(1)
}

// live appends to a source that has caught up, and to one that is being restored.
func live(c *trial) {
	c.need(c.live, "the source is not Live")
	c.connect()
	for p := range Partitions {
		c.append(p, 1)
	}
	r := c.start(settings{})
	r.allow(all)
	for round := range 8 {
		c.arrive(r)
		for range 3 {
			c.append(c.rand.IntN(Partitions), 1+c.rand.IntN(40))
		}
		if round%2 == 1 {
			c.kill(r, true, round%4 == 3)
		}
	}
	c.finish(r)
}

// badRecords has records that cannot be decoded among the others.
func badRecords(c *trial) {
	const bad = 2 * Partitions
	fill := func() {
		c.connect()
		c.need(c.AppendBad != nil, "the Outside has no AppendBad")
		for i := range bad {
			c.append(i%Partitions, 1+c.rand.IntN(c.each/3))
			c.AppendBad(i % Partitions)
		}
		c.fill()
	}
	fill()
	r := c.start(settings{})
	r.allow(all)
	c.failing = true
	c.await(r, "the run to fail at a record that cannot be decoded", func(status) bool { return c.got.now().n == c.appended() })
	if r.stop(); r.status().Err == "" {
		c.failf("the source has passed over a record that it cannot decode, and no policy allows that: give the record to Batch.Reject")
	}

	c.failing = false
	fill()
	c.got.mayDie.Store(true)
	r = c.start(settings{Policy: true})
	c.killRounds(r, false)
	c.finish(r)
	dead := c.got.now().dead
	if places := slices.Compact(slices.Sorted(slices.Values(dead))); len(dead) != bad || len(places) != bad {
		c.failf("%d bad records have become %d dead letters, of which %d differ; each must be one, with a place of its own:\n%s",
			bad, len(dead), len(places), strings.Join(dead[:min(len(dead), 2*bad)], "\n"))
	}
}
