package bench

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"
)

// A jobsTrial is a trial of the suite jobs.
type jobsTrial struct {
	*trial
	suite *jobsSuite
	run   wholeRun
}

// A digest stands for the lines of a result, in any order.
type digest struct{ lines, sum uint64 }

func (t jobsTrial) script() {
	o, key := t.suite.Options, fmt.Sprint(t.run.job, t.run.orders)
	timesLoop := o.Against == "" && t.run.name == t.run.job
	var loop usage
	if _, known := t.suite.expected[key]; timesLoop || !known {
		loop = t.usage(t.launch(t.self, wholeLoop, "loop").line())
		t.suite.expected[key] = t.digest("loop")
	}
	sides := []string{"this"}
	var used []usage
	if o.Against == "" {
		used = []usage{t.usage(t.launch(t.self, wholeJob, "this").line())}
	} else {
		if sides = append(sides, "other"); len(t.suite.Figures[t.name+"-cpu"])%2 == 0 {
			used = t.inTurns(t.launch(t.self, wholeJob, "this"), t.launch(o.Against, wholeJob, "other"))
		} else { // in every second round the other one begins
			used = t.inTurns(t.launch(o.Against, wholeJob, "other"), t.launch(t.self, wholeJob, "this"))
			slices.Reverse(used)
		}
	}
	for _, side := range sides {
		got, want := t.digest(side), t.suite.expected[key]
		t.expect(got == want, "the %d results of %s build are not the %d of the plain loop", got.lines, side, want.lines)
	}
	put := func(figure string, v float64) {
		t.suite.Figures[t.name+figure] = append(t.suite.Figures[t.name+figure], v)
	}
	each := func(u usage) float64 { return u.CPU.Seconds() * 1e6 / float64(t.run.orders) }
	if put("-cpu", each(used[0])); timesLoop {
		put("-speed", loop.Wall.Seconds()/used[0].Wall.Seconds())
	} else if o.Against != "" {
		put("-other-cpu", each(used[1]))
	}
	t.say("%.2f µs of CPU time an order", each(used[0]))
}

// launch starts the job in a program, with a directory of its own for a side.
func (t jobsTrial) launch(program, kind, side string) child {
	j := job{Kind: kind, Whole: t.run.job, Budget: t.suite.Options.Budget, Output: filepath.Join(t.dir, side)}
	j.Input = t.shared(fmt.Sprintf("%d orders", t.run.orders), func(dir string) string {
		t.check(writePurchases(dir, t.run.orders))
		return dir
	})
	if t.suite.profiles != "" && side == "this" {
		j.Profile = filepath.Join(t.suite.profiles, t.name+".prof")
	}
	t.check(os.Mkdir(j.Output, 0o755))
	return t.start(exec.Command(program, j.args()...), nil)
}

func (t jobsTrial) digest(side string) (d digest) {
	compared := wholeNamed(t.run.job).compared
	t.check(eachLine(filepath.Join(t.dir, side), func(line []byte) error {
		d.lines++
		d.sum += xxhash.Sum64(line[:min(len(line), cmp.Or(compared, len(line)))])
		return nil
	}))
	return d
}

// turn is far shorter than the changes in the speed of a shared machine, and far longer than it
// takes to fill the processor's caches again.
const turn = 25 * time.Millisecond

// inTurns lets one child run at a time, until each has printed its usage. One that has ended keeps
// its turns, so that the clocks of all go equally fast while they work.
func (t *trial) inTurns(children ...child) []usage {
	signal := func(s syscall.Signal, children ...child) {
		for _, c := range children {
			_ = syscall.Kill(c.PID(), s) // the end of a child fails the trial
		}
	}
	signal(syscall.SIGSTOP, children...)
	defer signal(syscall.SIGCONT, children...)
	used := make([]usage, len(children))
	for i, left := 0, len(children); left > 0; i = (i + 1) % len(children) {
		signal(syscall.SIGCONT, children[i])
		t.sleep(turn)
		if signal(syscall.SIGSTOP, children[i]); len(children[i].Lines) > 0 {
			used[i] = t.usage(children[i].line())
			left--
		}
	}
	return used
}
