package backtrack_test

import (
	"fmt"
	"testing"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// The task of "count" is killed twice. The first time no snapshot covers its five words, so it asks
// for them. The task before it resends them from memory: it does not restart, and reads no word
// again. The second time a snapshot covers them, and it asks for nothing. Each word counts once.
//
// Package streamtest runs the tasks of production step by step, so every run prints the same. In a
// test, t is the test function's argument.
func Example() {
	t := new(testing.T)
	h := streamtest.New(t) // the default strategy is backtrack
	var read, counted []string

	in := streamtest.In[string](h, "words")
	words := stream.Map(in.Stream(), "read", func(w string) string {
		read = append(read, w)
		return w
	})
	byWord := stream.KeyBy(words, func(w string) string { return w })
	counts := streamtest.Out(h, "out", stream.Aggregate(byWord, "count", func(n *int, w string) {
		counted = append(counted, w)
		*n++
	}))

	in.Send("to", "be", "or", "not", "to")
	for h.Step() { // unlike Settle, Step does not wait for a snapshot
	}
	fmt.Println("before the kill: read", read, "counted", counted)

	read, counted = nil, nil
	h.Kill("count")
	h.Settle()
	fmt.Println("no snapshot yet: read", read, "counted", counted)

	h.Checkpoint()
	read, counted = nil, nil
	h.Kill("count")
	h.Finish()
	fmt.Println("with a snapshot: read", read, "counted", counted)
	fmt.Println(counts.Values())
	// Output:
	// before the kill: read [to be or not to] counted [to be or not to]
	// no snapshot yet: read [] counted [to be or not to]
	// with a snapshot: read [] counted []
	// [{to 2} {be 1} {or 1} {not 1}]
}
