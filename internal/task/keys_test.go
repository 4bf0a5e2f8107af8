package task

import (
	"fmt"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/status/hotkeys"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Looking at the key of one tuple of a full frame, which a task does 100 times a second at most.
func BenchmarkSampleKey(b *testing.B) {
	t := topology.New("keys")
	t.Spout("in", spout.Slice("a")).Fields("word", "n")
	t.Bolt("count", bolt.Func(nil)).GroupBy("in", "word")
	plan, err := t.Build()
	if err != nil {
		b.Fatal(err)
	}
	its := plan.Operator("count").Tasks[0]
	var keys hotkeys.Sample
	c := assemble(Config{Plan: plan, Task: its, Keys: &keys})
	builder := transport.NewBuilder(plan.Version, its.In[0].Number, 1, 1, 0, 1<<20)
	for n := 0; n < 1200; n++ {
		builder.Append(encoded(b, fmt.Sprint("word", n%500), n))
	}
	c.work.Frame = builder.Seal()
	for b.Loop() {
		c.consumer.sampleKey()
	}
	if _, of := keys.Top(1); of == 0 {
		b.Fatal("no key was looked at")
	}
}

func encoded(b *testing.B, values ...any) []byte {
	f, err := tuple.NewFields("word", "n")
	if err != nil {
		b.Fatal(err)
	}
	t, err := tuple.New(f, values...)
	if err != nil {
		b.Fatal(err)
	}
	return t.Encoded()
}
