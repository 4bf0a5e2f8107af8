package bench

import (
	"fmt"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/tools/words"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// BenchmarkWide measures what a large cluster asks of one core: one typed task with 250 targets, or with 250
// sources, beside the same with two. Network and log are left out.
func BenchmarkWide(b *testing.B) {
	in, err := text()
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct{ peers, alias string }{{"targets", "split.0"}, {"sources", "count.0"}} {
		for _, tasks := range []int{2, 250} {
			b.Run(fmt.Sprintf("%s=%d", c.peers, tasks), func(b *testing.B) {
				total := 0
				for b.Loop() {
					b.StopTimer()
					core, plan, w := newCore(b, strategy.Backtrack, TypedWordCount(in.Lines(1), tasks, false, false, nil), c.alias)
					rounds, n := wideInput(in, plan, plan.Task(core.Alias()).In, c.peers == "targets")
					total += n
					b.StartTimer()
					for _, round := range rounds {
						for _, m := range round {
							core.Receive(m)
							w.work()
						}
						core.Idle()
					}
					if core.Err() != nil || core.Status().Counters.Consumed == 0 {
						b.Fatal("the core did not work: ", core.Err())
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(total), "ns/word")
			})
		}
	}
}

// wideInput deals lines, or their words, out to some channels. All frames are sealed after each round
// of 25,000 words, which is about a millisecond of work.
func wideInput(in *Text, plan *topology.Plan, to []*topology.Channel, lines bool) (rounds [][]channel.Message, n int) {
	var open []*transport.Builder
	for _, ch := range to {
		open = append(open, transport.NewBuilder(plan.Version, ch.Number, 1, 1, 0, 16<<10))
	}
	var round []channel.Message
	seal := func(k int) {
		if !open[k].Empty() {
			round = append(round, channel.Message{Kind: channel.Data, From: to[k].Source.Alias, Payload: open[k].Seal().Raw})
		}
	}
	var item []byte
	put := func(k int, v []byte) {
		if item = append(wire.AppendStr(wire.AppendArray(item[:0], 1), len(v)), v...); !open[k].Fits(len(item)) {
			seal(k)
		}
		open[k].Append(item)
	}
	for i := 0; len(rounds) < 200; i++ {
		line, k := in.Line(i%in.Len()), i%len(to)
		if lines {
			put(k, line)
		}
		for w := range words.Of(line) {
			if n++; !lines {
				put(k, w)
			}
		}
		if n >= 25_000*(len(rounds)+1) {
			for k := range open {
				seal(k)
			}
			rounds, round = append(rounds, round), nil
		}
	}
	return rounds, n
}
