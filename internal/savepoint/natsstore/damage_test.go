package natsstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// markedBlocks returns the blocks of a savepoint whose entries go to the steps in turn, and begin with "entry-N;".
func markedBlocks(entries, size int) (blocks [][]byte) {
	m := &savepoint.Manifest{ID: "one"}
	for _, name := range steps {
		m.Steps = append(m.Steps, savepoint.Step{Name: name})
	}
	keep := func(b []byte) { blocks = append(blocks, b) }
	w := savepoint.NewWriter(m, savepoint.Options{Task: "a.0", Tasks: 1, Put: keep})
	for i := range entries {
		value := fmt.Appendf(nil, "entry-%d;%*s", i, size, "")
		w.Add(&savepoint.Entry{Step: steps[i%len(steps)], Table: "t", Value: value})
		w.Flush()
	}
	w.End(m)
	return blocks
}

// One of three servers is damaged. Each reader gets all its blocks in order, whichever server answers or leads.
func TestOneDamagedReplica(t *testing.T) {
	const damaged = 1
	for name, c := range map[string]struct {
		damage natstest.Damage
		texts  []string
	}{
		"bits of blocks":    {natstest.FlipData, []string{"entry-0;", "entry-31;", "entry-45;", "entry-87;"}},
		"a bit of a length": {natstest.FlipLength, []string{"entry-10;"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := natstest.ServeThree(t)
			nc := must.Get(nats.Connect(servers.URLs(0), nats.DontRandomize(), natstest.Patient))
			t.Cleanup(nc.Close)
			s := must.Get(natsstore.Create(t.Context(), nc, words, natsstore.Options{Replicas: 3}))
			put(t, s, markedBlocks(90, 128<<10)) // more than one file of the server holds
			filters := [][]string{nil, {"a"}, {"a", "b"}}
			var want [][][]byte
			for _, f := range filters {
				want = append(want, complete(t, s, f))
			}
			servers.Spoil(nc, damaged, words.Stream(), c.damage, c.texts...)
			for _, leader := range []int{damaged, 2} {
				servers.Lead(nc, words.Stream(), leader)
				for round := range 4 * len(filters) {
					i := round % len(filters)
					got := complete(t, must.Get(natsstore.Open(nc, words)), filters[i])
					if !slices.EqualFunc(got, want[i], bytes.Equal) {
						t.Fatalf("steps %q: %d blocks, want %d and the same", filters[i], len(got), len(want[i]))
					}
				}
			}
		})
	}
}

// A block that no server can read is an error.
func TestOnlyReplicaIsDamaged(t *testing.T) {
	for _, filter := range [][]string{nil, {"a"}} {
		dir := t.TempDir()
		natstest.Bubble(t, func(t *testing.T) {
			start := func() (*server.Server, *nats.Conn) {
				running := natstest.Serve(t, &server.Options{DontListen: true, JetStream: true, StoreDir: dir})
				natstest.Ready(t, running)
				nc := must.Get(nats.Connect("", nats.InProcessServer(running)))
				t.Cleanup(nc.Close)
				return running, nc
			}
			first, nc := start()
			put(t, must.Get(natsstore.Create(t.Context(), nc, words, natsstore.Options{})), markedBlocks(12, 10))
			nc.Close()
			first.Shutdown()
			first.WaitForShutdown()
			natstest.Spoil(t, dir, words.Stream(), "entry-3;", natstest.FlipData)
			_, nc = start()
			r := savepoint.Reader{Steps: filter}
			for block, err := range must.Get(natsstore.Open(nc, words)).Read(t.Context(), filter) {
				if errors.Is(err, natsstore.ErrGone) || err == nil && r.Add(block) != nil {
					return
				}
				if err != nil || r.Complete() {
					t.Fatalf("steps %q: %v; want ErrGone, or a block out of order", filter, err)
				}
			}
		})
	}
}
