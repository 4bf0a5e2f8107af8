//go:build linux

package jobs

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

var (
	firstLife = flag.Uint64("life", 0, "the seed of the first life")
	lives     = flag.Uint64("lives", nightly.Seeds[uint64](16, 200), "how many lives")
)

// A revision is what Helm deploys. Its arguments are those that its author has written, and no others.
type revision struct {
	features []string
	env      []string
	args     []string
}

func (r revision) image() string           { return strings.Join(r.features, ",") }
func (r revision) has(feature string) bool { return slices.Contains(r.features, feature) }

// with returns the revision with a feature that it lacks, or without one that it has.
func (r revision) with(feature string) revision {
	if r.has(feature) {
		r.features = slices.DeleteFunc(slices.Clone(r.features), func(f string) bool { return f == feature })
	} else {
		r.features = append(slices.Clone(r.features), feature)
	}
	return r
}

// A podLife is a pod under seeded operations. The last of its revisions is deployed.
type podLife struct {
	*pod
	rand      *rand.Rand
	revisions []revision
}

func (l *podLife) now() revision { return l.revisions[len(l.revisions)-1] }

func (l *podLife) begin(r revision) {
	l.Logf("start %+v", r)
	l.env = r.env
	l.start(r.image(), r.args...)
}

// stop ends the pod as a deploy does, or as a crash does.
func (l *podLife) stop() {
	signal := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[l.rand.IntN(2)]
	l.Log(signal)
	l.signal(signal)
	l.Log(l.log())
	l.sell(1 + l.rand.Int64N(9)) // input comes during the stop
}

// works starts the deployed revision, and demands output. Now and then a first start is ended at any moment.
func (l *podLife) works() {
	if l.rand.IntN(3) == 0 {
		l.begin(l.now())
		time.Sleep(time.Duration(l.rand.IntN(600)) * time.Millisecond) // it draws the moment, and awaits nothing
		l.stop()
	}
	l.begin(l.now())
	if !l.flows() {
		l.Fatalf("the job has ended:\n%s", l.log())
	}
}

// fails starts a bad revision, which Kubernetes restarts until it is rolled back.
func (l *podLife) fails(bad revision) {
	for range 1 + l.rand.IntN(2) {
		l.begin(bad)
		if l.flows() {
			l.Fatal("the bad revision works")
		}
		l.Log(l.log())
	}
}

// change does one thing to a pod that runs.
func (l *podLife) change() {
	next := l.now()
	switch l.rand.IntN(9) {
	case 0: // only a restart
	case 1, 2:
		next = next.with([]string{"count", "daily", "filter"}[l.rand.IntN(3)])
	case 3:
		next.env = []string{fmt.Sprint("LABEL=v", l.rand.IntN(100))}
	case 4:
		if !next.has("renamed") {
			next = next.with("renamed")
			next.args = []string{"--rename-state=sum=revenue"}
		}
	case 5:
		next = l.revisions[max(0, len(l.revisions)-2)]
	case 6:
		l.stop()
		if l.rand.IntN(2) == 0 {
			next = next.with("count")
		}
		l.fails(next.with("broken"))
		return
	case 7:
		l.stop()
		next.env = append(slices.Clone(next.env), "DATABASE=misspelt")
		l.fails(next.with("audit"))
		return
	case 8:
		if !next.has("filter") {
			l.Log("a poison record")
			l.sell(-1)
			<-l.ended
			next = next.with("filter")
		}
	}
	l.stop()
	l.revisions = append(l.revisions, next)
}

// TestPodLives demands each sum exactly once, and in order.
func TestPodLives(t *testing.T) {
	suite.System(t)
	for seed := *firstLife; seed < *firstLife+*lives; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			l := &podLife{pod: newPod(t), rand: rand.New(rand.NewPCG(seed, 2)), revisions: []revision{{}}}
			l.works()
			for range 5 {
				l.change()
				l.works()
			}
			l.catchesUp()
			l.signal(syscall.SIGTERM)
			if got, want := l.written(), l.expected(); !slices.Equal(got, want) {
				t.Errorf("the output is\n%v, want\n%v", got, want)
			}
		})
	}
}
