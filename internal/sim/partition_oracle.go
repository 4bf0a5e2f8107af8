package sim

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// Bugs of sources with partitions, and of transactional sinks.
const (
	AwayIdle      Bug = "away_idle"      // a partition that is away counts as caught up
	OneWatermark  Bug = "one_watermark"  // one watermark holds for all partitions
	AnchorIgnored Bug = "anchor_ignored" // a source reads on before "the latest" is stored
	ClaimIgnored  Bug = "claim_ignored"  // an earlier claim may still commit
	ChecksumsLost Bug = "checksums_lost" // a sink skips by id alone, also when the log has lost the reads
)

// PartitionBugs lists them.
var PartitionBugs = []Bug{AwayIdle, OneWatermark, AnchorIgnored, ClaimIgnored, ChecksumsLost, ShuffledEdges}

// justified reports whether a task is right to refuse, for a reason that only these shapes have.
func (k *partitioned) justified(t *topology.Task, err error) bool {
	cause := failure.CauseOf(err)
	if k.books[t.Operator.Name] == nil {
		return k.removed != "" && cause == failure.InputGone && strings.Contains(err.Error(), "partition "+k.removed+" ")
	}
	forgot := k.w.cutsExcuse() || k.w.damaged
	return (forgot || k.deployed) && cause == failure.ReplayDiffers ||
		k.afresh && (cause == failure.OutputTaken || cause == failure.OutputLost)
}

// judge compares the books with what a sequential program makes of the partitions.
func (k *partitioned) judge() {
	w := k.w
	if k.afresh { // the second run has written all again, as NewSink says
		return
	}
	want := map[string]map[record]int{"y": {}, "dead": {}, "refused": {}}
	var lost task.Lost
	count := func(dropped bool, sink string, v record) {
		if dropped {
			lost.Dropped++
			return
		}
		lost.Dead++
		want[sink][v]++
	}
	var values []record
	for _, p := range k.partitions {
		for i := k.start(p); i < len(p.entries); i++ {
			switch v := (record{Partition: p.name, N: int64(i), At: p.entries[i].at}); {
			case p.entries[i].kind == skippedEntry:
			case p.entries[i].kind == rejectedEntry:
				count(k.drops, "dead", record{Partition: p.name, N: v.N})
			case k.refused(v):
				values = append(values, v)
				count(!k.buries, "refused", v)
			default:
				values = append(values, v)
				want["y"][v]++
			}
		}
	}
	for _, sink := range []string{"y", "dead", "refused"} {
		k.compare(sink, k.committed(sink), want[sink])
	}
	if w.strategy.Guarantee() != strategy.ExactlyOnce {
		return
	}
	if got := k.lost(); got.Dead != lost.Dead || got.Dropped != lost.Dropped {
		w.violate("I1", "the tasks count %d dead letters and %d dropped records, and there are %d and %d", got.Dead, got.Dropped, lost.Dead, lost.Dropped)
	}
	if k.counts {
		k.judgeCounts(values)
	}
	if k.sequenced {
		k.judgeSequence(values)
	}
	if k.windowed {
		k.judgeWindows(values)
	}
	if k.exact() {
		k.judgeOrder()
	}
	w.judgeChannels(make([][][]byte, len(w.plan.Channels)))
	w.judgeRetained()
	w.judgeOrder()
}

func (k *partitioned) lost() (all task.Lost) {
	for _, s := range k.w.slots {
		l := s.current.core.Lost()
		all.Dead, all.Dropped, all.Late = all.Dead+l.Dead, all.Dropped+l.Dropped, all.Late+l.Late
	}
	return all
}

// start returns where a partition was begun: of the starts that were listed, the one that its
// committed records fit.
func (k *partitioned) start(p *partition) int {
	first := len(p.entries)
	for v := range k.committed("y") {
		if v.Partition == p.name {
			first = min(first, int(v.N))
		}
	}
	if i := slices.IndexFunc(p.starts, func(at int) bool { return p.nextValue(at) == first }); i >= 0 {
		return p.starts[i]
	}
	return p.starts[len(p.starts)-1]
}

// committed counts the records of a sink, without their edits.
func (k *partitioned) committed(sink string) map[record]int {
	got := map[record]int{}
	for _, l := range k.books[sink] {
		for _, v := range l.records {
			if k.exact() && slices.Contains(k.w.deploy.rejected, edit(v.Edit)) && v.Edit != 0 {
				k.w.violate("I1", "sink %s has committed %s of a program that diverged", sink, v.root())
			}
			v.Edit = 0
			got[v]++
		}
	}
	return got
}

// compare checks that each record was committed as often as the strategy promises, and no other.
func (k *partitioned) compare(sink string, got, want map[record]int) {
	all := slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want))
	slices.SortFunc(all, func(a, b record) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.N, b.N), cmp.Compare(a.Count, b.Count))
	})
	atMost := k.w.strategy.Guarantee() == strategy.AtMostOnce
	for _, v := range all {
		if n, m := got[v], want[v]; n < m && !atMost || n > m && (m == 0 || atMost || k.exact()) {
			k.w.violate("I1", "sink %s has committed %+v %d times, not %d", sink, v, n, m)
			return
		}
	}
}

// judgeOrder checks that the records of each partition were committed in their order, and behind
// those of the partition that it continues.
func (k *partitioned) judgeOrder() {
	next, continued := map[string]int64{}, map[string]bool{}
	for _, v := range k.commits["y"] {
		if v.N < next[v.Partition] || continued[v.Partition] {
			k.w.violate("I15", "%s was committed out of order", v.root())
		}
		next[v.Partition] = v.N + 1
		if before := k.named(v.Partition).after; before != nil {
			continued[before.name] = true
		}
	}
}

func (k *partitioned) judgeCounts(values []record) {
	counts, want := map[string]int64{}, map[record]int{}
	for _, v := range values {
		counts[v.Partition]++
	}
	for name, n := range counts {
		want[record{Partition: name, Count: n}]++
	}
	k.compare("z", k.committed("z"), want)
}

// punctual reports whether no record of a partition may be late: it is known from the start, and
// has never been without records for IdleAfter. So is the one that it continues.
func (p *partition) punctual() bool {
	return p.foundAt == 0 && len(p.rested) == 0 && (p.after == nil || p.after.punctual())
}

// judgeWindows checks that each value counts in its window or is late, and may be so.
func (k *partitioned) judgeWindows(values []record) {
	late, got := k.committed("late"), k.committed("z")
	// Which values were late is known if a sink has them, and none from before a rollback.
	known := func(v record) bool {
		return k.named(v.Partition).punctual() || k.books["late"] != nil && k.exact()
	}
	sums, want, wantLate := map[record]int64{}, map[record]int{}, map[record]int{}
	for _, v := range values {
		switch {
		case late[v] > 0 && !k.named(v.Partition).punctual():
			wantLate[v]++
		case known(v):
			sums[record{Partition: v.Partition, N: floor(v.At, itemWindow)}] += v.weight()
		}
	}
	for v, sum := range sums {
		v.Count = sum
		want[v]++
	}
	counted := k.lost().Late
	for v, n := range got {
		if counted += uint64(int64(n) * (v.Count & 0xffff)); !known(v) {
			delete(got, v)
		}
	}
	k.compare("late", late, wantLate)
	k.compare("z", got, want)
	if k.exact() && counted != uint64(len(values)) {
		k.w.violate("I1", "%d values are in windows or counted as late, of %d", counted, len(values))
	}
}
