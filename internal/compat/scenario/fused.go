//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// fused is one task without channels. Its snapshots hold the states of two sinks beside the position of its source.
var fused = Scenario{Shape: "fused", Build: buildFused, Got: Published, Want: wantFused}

func init() { All = append(All, under(fused, strategy.Backtrack, strategy.Barrier)...) }

func buildFused(e *Env) topology.Topology {
	t := stream.New("fused")
	all := e.events(t, "events", stream.Generate(e.Size, eventOf))
	to := func(name string, options ...files.Option) {
		lines := stream.Map(all, name+"-line", func(v event) string { return line(name, v.N) })
		stream.To(lines, name, files.Sink[string](e.out(name), options...)).Fuse()
	}
	to("out")
	to("rolled", files.Roll(5000))
	return t
}

func wantFused(size int64) (want []string) {
	for n := range size {
		want = append(want, line("out", n), line("rolled", n))
	}
	return want
}
