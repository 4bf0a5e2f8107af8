package natsstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestMain(m *testing.M) { natstest.Run(m) }

var (
	words = natsstore.Name{Topology: "words", ID: "one"}
	steps = []string{"a", "b", "c/ *.>"}
)

func connect(t *testing.T, url string) *nats.Conn {
	nc := must.Get(nats.Connect(url, nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond)))
	t.Cleanup(nc.Close)
	return nc
}

func serve(t *testing.T) *nats.Conn {
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir()})
	natstest.Ready(t, s)
	return connect(t, s.ClientURL())
}

// blocksOf returns those of one task of some, whose entries of so many bytes go to the steps in turn, a block each.
func blocksOf(task, of, entries, size int) (blocks [][]byte) {
	m := &savepoint.Manifest{ID: "one"}
	for _, name := range steps {
		m.Steps = append(m.Steps, savepoint.Step{Name: name})
	}
	w := savepoint.NewWriter(m, savepoint.Options{Task: fmt.Sprint("a.", task), Number: task, Tasks: of, Put: func(b []byte) { blocks = append(blocks, b) }})
	for i := range entries {
		w.Add(&savepoint.Entry{Step: steps[i%len(steps)], Table: "t", Value: make([]byte, size)})
		w.Flush()
	}
	w.End(m)
	return blocks
}

func put(t *testing.T, s savepoint.Store, blocks [][]byte) {
	for _, b := range blocks {
		if err := s.Put(t.Context(), b); err != nil {
			t.Error(err)
			return
		}
	}
}

// complete returns the blocks of some steps until the savepoint is complete.
func complete(t *testing.T, s savepoint.Blocks, steps []string) (blocks [][]byte) {
	r := savepoint.Reader{Steps: steps}
	for b, err := range s.Read(t.Context(), steps) {
		if err == nil {
			err = r.Add(b)
		}
		if err != nil {
			t.Errorf("steps %q, after %d blocks: %v", steps, len(blocks), err)
			break
		}
		if blocks = append(blocks, slices.Clone(b)); r.Complete() {
			break
		}
	}
	return blocks
}

// oneOrder has tasks write while readers follow, and calls midway when the first task is half done. All readers, and a late one,
// must see one order, and only their steps.
func oneOrder(t *testing.T, s savepoint.Store, midway func()) {
	filters := [][]string{nil, {}, {"a"}, {"b", steps[2], "b", "none"}}
	got := make([][][]byte, len(filters))
	var all sync.WaitGroup
	for i, f := range filters {
		all.Go(func() { got[i] = complete(t, s, f) })
	}
	all.Go(func() { put(t, s, blocksOf(1, 3, 900, 10)) })     // more than a batch has, by their number
	all.Go(func() { put(t, s, blocksOf(2, 3, 30, 200<<10)) }) // and by their size
	first := blocksOf(0, 3, 100, 1000)
	put(t, s, first[:50])
	midway()
	put(t, s, first[50:])
	all.Wait()
	late := complete(t, s, nil)
	for i, f := range filters {
		want := slices.DeleteFunc(slices.Clone(late), func(b []byte) bool {
			return f != nil && savepoint.StepOf(b) != "" && !slices.Contains(f, savepoint.StepOf(b))
		})
		if !slices.EqualFunc(got[i], want, bytes.Equal) || !slices.EqualFunc(complete(t, s, f), want, bytes.Equal) {
			t.Errorf("steps %q: %d blocks, which are not the %d of the store in its order", f, len(got[i]), len(want))
		}
	}
}

func TestStores(t *testing.T) {
	for name, newStore := range map[string]func(*testing.T) savepoint.Store{
		"memory": func(*testing.T) savepoint.Store { return new(savepoint.Memory) },
		"nats": func(t *testing.T) savepoint.Store {
			return must.Get(natsstore.Create(t.Context(), serve(t), words, natsstore.Options{}))
		},
	} {
		t.Run(name+" has one order", func(t *testing.T) { oneOrder(t, newStore(t), func() {}) })
		t.Run(name+" waits at its end, and keeps no block of the caller", func(t *testing.T) {
			s, enough := newStore(t), errors.New("enough")
			ctx, stop := context.WithCancelCause(t.Context())
			next, done := iter.Pull2(s.Read(ctx, nil))
			defer done()
			for _, b := range blocksOf(0, 1, 3, 10) {
				own := slices.Clone(b)
				must.Do(t, s.Put(ctx, own))
				clear(own)
				if got, err, _ := next(); !bytes.Equal(got, b) {
					t.Fatalf("%x, %v; want %x", got, err, b)
				}
			}
			time.AfterFunc(10*time.Millisecond, func() { stop(enough) })
			if _, err, _ := next(); err != enough {
				t.Errorf("at the end: %v", err)
			}
		})
	}
}

func TestLeaderStops(t *testing.T) {
	suite.System(t)
	c := natstest.ServeThree(t)
	nc := connect(t, c.URLs(0))
	s, err := natsstore.Create(t.Context(), nc, words, natsstore.Options{Replicas: 3})
	for began := time.Now(); err != nil; time.Sleep(50 * time.Millisecond) { // until the servers have a leader
		if time.Since(began) > time.Minute {
			suite.OutOfTime(t, "no store: %v", err)
		}
		s, err = natsstore.Create(t.Context(), nc, words, natsstore.Options{Replicas: 3})
	}
	oneOrder(t, s, func() { c.Stop(c.Leader(words.Stream())) })
}

func TestLostAnswer(t *testing.T) {
	nc := serve(t)
	s, blocks := must.Get(natsstore.Open(nc, words)), blocksOf(0, 1, 0, 0)
	deaf := must.Get(nc.SubscribeSync(words.Subjects()))
	var putting sync.WaitGroup
	putting.Go(func() { put(t, s, blocks) })
	first := must.Get(deaf.NextMsgWithContext(t.Context()))
	must.Get(natsstore.Create(t.Context(), nc, words, natsstore.Options{}))
	must.Do(t, nc.Publish(first.Subject, first.Data))
	putting.Wait()
	if got := complete(t, s, nil); len(got) != len(blocks)+1 {
		t.Errorf("%d blocks, want %d and one again", len(got), len(blocks))
	}
}

func TestPages(t *testing.T) {
	s, want := must.Get(natsstore.Create(t.Context(), serve(t), words, natsstore.Options{})), blocksOf(0, 1, 10, 1000)
	put(t, s, want)
	for _, most := range []int{1, 2500, s.MaxBlock()} {
		var got [][]byte
		for more := true; more; {
			page, all, err := s.Page(t.Context(), uint64(len(got)), most)
			if err != nil || all < 10_000 || len(page) > 1 && len(bytes.Join(page, nil)) > most {
				t.Fatalf("%d blocks for %d bytes, of %d: %v", len(page), most, all, err)
			}
			got, more = append(got, page...), len(page) > 0
		}
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("pages of %d bytes have %d blocks, or others than the %d", most, len(got), len(want))
		}
	}
}

func firstError(t *testing.T, s savepoint.Blocks, each func()) error {
	for _, err := range s.Read(t.Context(), nil) {
		if err != nil {
			return err
		}
		each()
	}
	return nil
}

func TestRefusals(t *testing.T) {
	nc, ctx, blocks := serve(t), t.Context(), blocksOf(0, 1, 3, 1000)
	js := must.Get(jetstream.New(nc))
	create := func(id string, o natsstore.Options) (*natsstore.Store, natsstore.Name) {
		name := natsstore.Name{Topology: "words", ID: id}
		s := must.Get(natsstore.Create(ctx, nc, name, o))
		put(t, s, blocks[:2])
		return s, name
	}
	s, name := create("deleted", natsstore.Options{})
	if err := firstError(t, s, func() { must.Do(t, natsstore.Delete(ctx, nc, name)) }); !errors.Is(err, natsstore.ErrGone) {
		t.Errorf("read while it is deleted: %v", err)
	}
	if err := s.Put(ctx, blocks[2]); !errors.Is(err, natsstore.ErrGone) {
		t.Errorf("put when it is deleted: %v", err)
	}
	s, name = create("holed", natsstore.Options{})
	must.Do(t, must.Get(js.Stream(ctx, name.Stream())).DeleteMsg(ctx, 1))
	if err := firstError(t, s, func() { t.Error("a block after the hole") }); !errors.Is(err, natsstore.ErrGone) {
		t.Errorf("without its first block: %v", err)
	}
	s, _ = create("full", natsstore.Options{MaxBytes: 2000})
	if err := s.Put(ctx, blocks[2]); !errors.Is(err, natsstore.ErrFull) {
		t.Errorf("beyond its room: %v", err)
	}
	s, name = create("newer", natsstore.Options{Metadata: map[string]string{stored.Key: strconv.Itoa(stored.Format + 1)}})
	if read, deleted := firstError(t, s, func() {}), natsstore.Delete(ctx, nc, name); !errors.Is(read, stored.ErrNewer) || !errors.Is(deleted, stored.ErrNewer) {
		t.Errorf("of a newer format: %v, and %v", read, deleted)
	}
	if _, err := natsstore.Open(nc, natsstore.Name{Topology: "words", ID: "*"}); err == nil {
		t.Error("* is an ID")
	}
}

func TestList(t *testing.T) {
	nc := serve(t)
	all := []natsstore.Name{words, {Topology: "words", ID: "two"}, {Topology: "words-2", ID: "one"}, {Prefix: "other", Topology: "words", ID: "one"}}
	for _, name := range append(all, words) {
		must.Get(natsstore.Create(t.Context(), nc, name, natsstore.Options{}))
	}
	must.Get(must.Get(jetstream.New(nc)).CreateStream(t.Context(), jetstream.StreamConfig{Name: "askback-words", Subjects: []string{"askback.words.log.>"}}))
	for like, want := range map[natsstore.Name][]natsstore.Name{{}: all[:3], {Topology: "words"}: all[:2], {Prefix: "other"}: all[3:], {Topology: "none"}: nil} {
		var got []natsstore.Name
		for _, info := range must.Get(natsstore.List(t.Context(), nc, like)) {
			got = append(got, info.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("like %v: %v, want %v", like, got, want)
		}
	}
}
