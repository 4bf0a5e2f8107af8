package journal

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/msgid"
)

// The tasks of a cluster have a run each. They share the messages, and write them to one journal.
func TestWorkersShareOneJournal(t *testing.T) {
	t.Parallel()
	server := must.Get(embed.Start(embed.Options{}))
	defer func() { must.Do(t, server.Stop()) }()
	nc := must.Get(nats.Connect("", nats.InProcessServer(server.InProcess()), nats.Timeout(time.Minute)))
	defer nc.Close()
	set := Subscribe(nc, "n", format.Text()).Acknowledge().set
	var inputs [2]*input
	var runs [2]*localrun.Run
	for i := range inputs {
		task := bolt.Task{Topology: "t", Alias: msgid.Alias{Operator: "in", Index: i}, Parallel: 2}
		task.Strategy.InCluster = true
		inputs[i], runs[i] = &input{set: set, task: task}, &localrun.Run{Conn: nc}
		defer runs[i].Close()
	}
	list := func(i int) {
		known := connect.Known[position]{Mine: func(string) bool { return i == 0 }}
		must.Get(inputs[i].List(localrun.With(t.Context(), runs[i]), known))
	}
	send := func(n int) {
		for range n {
			if answer := must.Get(nc.Request("n", nil, time.Minute)); string(answer.Data) != "+OK" {
				t.Fatalf("the answer is %q", answer.Data)
			}
		}
	}

	list(1)
	list(0)
	list(1)
	if inputs[1].receiver.subscriber != nil {
		t.Fatal("a task has subscribed before it knew that its journal is read")
	}
	send(1)
	list(1)
	send(60)
	first, second := inputs[0].receiver.opened.Stats().Written, inputs[1].receiver.opened.Stats().Written
	if first+second != 61 || second == 0 {
		t.Errorf("the tasks have written %d and %d of 61 messages", first, second)
	}

	inputs[0].receiver.subscriber.close() // as when its worker is lost
	inputs[0].receiver.stop = nil
	send(1)
	r := &reader{input: inputs[0], from: inputs[0].receiver, at: position{Seq: 61}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must.Do(t, r.Wait(ctx))
	if got := r.from.stored.get(); got != 62 {
		t.Errorf("the reader knows of %d of 62 messages", got)
	}
}
