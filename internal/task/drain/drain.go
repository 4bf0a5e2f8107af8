// Package drain decides when a topology is drained: no tuple is on its way, and every task has a
// durable snapshot of all that it has done. Then its log holds nothing to replay, so the next
// program may have other functions, other rules or other numbers of tasks.
//
// Whoever drains, a local run or nimbus, does the same:
//
//  1. It gives all tasks a new number to quiesce for (task.Config.Quiesce). Spouts read no more
//     input, timers do not fire, and bolts process what is on its way. Windows stay open.
//  2. It gathers the positions that the tasks report for that number: a Look.
//  3. It repeats both until a Look equals the one before.
//
// One Look is not enough, since a task's report may be older than that of its source. But if no
// task has moved from before a moment until after it, all stood still at that moment, nothing was
// on its way, and it stays so. A task that is killed meanwhile is restored, and reports again.
package drain

import (
	"fmt"
	"hash/fnv"
)

// A Look holds where the tasks stand still, by alias: a hash of each one's channel positions, or
// Ended. 0 is a task that does not stand still.
type Look map[string]uint64

// Ended stands for the positions of a task that is complete.
const Ended = 1

// Sum returns a hash of the Look, or 0 unless all tasks stand still.
func (l Look) Sum() (sum uint64) {
	for alias, at := range l {
		if at == 0 {
			return 0
		}
		h := fnv.New64a()
		_, _ = fmt.Fprint(h, at, " ", alias, " ", at)
		sum += h.Sum64()
	}
	return sum
}

// Confirms reports whether the topology is drained, given the Sum of the Look before. That one must
// have been complete before the tasks got the number of this one.
func (l Look) Confirms(before uint64) bool { return before != 0 && l.Sum() == before }

// Unchecked is what a user is told when another program goes on from a log that was not drained.
const Unchecked = "this program emits what the log holds of the earlier one; if it differs for later tuples, " +
	"a sink that writes at once keeps what the earlier one wrote for the last of them"

// Unsure says why a log keeps the rules of an earlier release; see status.Task.Unsure. The caller adds how to drain.
func Unsure(sink string) string {
	return `an earlier release has left the log without a drain, and sink "` + sink + `" cannot tell how far it had written: ` +
		"the rules of that release, under which keys may lose their order, hold until the next drain; let the job pass the point at which it ended"
}
