package manual_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

type Payment struct {
	Account string
	Cents   int64
}

type Balance struct{ Payments, Cents int64 }

type Ledger struct {
	balances *stream.State[string, Balance]
}

func (l *Ledger) Open(c *stream.Context) (err error) {
	l.balances, err = stream.OpenState[string, Balance](c, "balances")
	return err
}

func (l *Ledger) Book(_ *stream.Context, p Payment, out func(Balance)) error {
	b := l.balances.At(p.Account) // the zero Balance for a new account
	b.Payments++
	b.Cents += p.Cents
	out(*b)
	return nil
}

func balances(payments stream.Stream[Payment]) stream.Stream[Balance] {
	byAccount := stream.KeyBy(payments, func(p Payment) string { return p.Account })
	return stream.Process("ledger", func() *Ledger { return new(Ledger) },
		stream.OnKeyed(byAccount, (*Ledger).Book)).Parallel(4)
}

func TestLedger(t *testing.T) {
	h := streamtest.New(t)
	payments := streamtest.In[Payment](h, "payments")
	out := streamtest.Out(h, "out", balances(payments.Stream()))
	payments.Send(Payment{"a", 5})
	h.Checkpoint()
	h.Kill("ledger")
	payments.Send(Payment{"a", 7})
	h.Finish()
	if got := fmt.Sprint(out.Values()); got != "[{1 5} {2 12}]" {
		t.Errorf("got %s", got)
	}
}

// A version is one release of a program: it declares the steps behind the source, and tells what
// it finds in its state.
type version func(in stream.Stream[int], found func(any))

// A keeper finds the value of its key, and then stores its own.
type keeper[K, V any] struct {
	names []string
	state *stream.State[K, V] // that of the last name
}

func (k *keeper[K, V]) Open(c *stream.Context) (err error) {
	for _, name := range k.names {
		if k.state, err = stream.OpenState[K, V](c, name); err != nil {
			return err
		}
	}
	return nil
}

// A job is a version with one Process.
type job[G, K, V any] struct {
	group  G // of KeyBy
	key    K
	value  V
	step   string
	states []string
	tasks  int
}

func (j job[G, K, V]) declare(in stream.Stream[int], found func(any)) {
	take := func(k *keeper[K, V], _ *stream.Context, _ int, _ func(int)) error {
		old, _ := k.state.Get(j.key)
		found(old)
		k.state.Put(j.key, j.value)
		return nil
	}
	stream.Process(j.step, func() *keeper[K, V] { return &keeper[K, V]{names: j.states} },
		stream.OnKeyed(stream.KeyBy(in, func(int) G { return j.group }), take)).Parallel(j.tasks)
}

func valued[V any](v V) version {
	return job[int, int, V]{1, 1, v, "keep", []string{"s"}, 1}.declare
}

func grouped[G any](g G) version {
	return job[G, int, int]{g, 1, 7, "keep", []string{"s"}, 2}.declare
}

func keyed[K any](k K) version {
	return job[int, K, int]{1, k, 7, "keep", []string{"s"}, 1}.declare
}

func shaped(step string, tasks int, states ...string) version {
	return job[int, int, int]{1, 1, 7, step, states, tasks}.declare
}

// A mover keeps opening the old State, and moves an entry to a
// second one when its key comes.
type mover struct {
	old *stream.State[int, int]
	now *stream.State[int, string]
}

func (m *mover) Open(c *stream.Context) (err error) {
	if m.old, err = stream.OpenState[int, int](c, "s"); err == nil {
		m.now, err = stream.OpenState[int, string](c, "t")
	}
	return err
}

func moved(in stream.Stream[int], found func(any)) {
	take := func(m *mover, _ *stream.Context, _ int, _ func(int)) error {
		if old, ok := m.old.Get(1); ok {
			m.now.Put(1, fmt.Sprint("was ", old))
			m.old.Delete(1)
		}
		found(*m.now.At(1))
		return nil
	}
	stream.Process("keep", func() *mover { return new(mover) }, stream.OnKeyed(stream.KeyBy(in, func(int) int { return 1 }), take)).Parallel(1)
}

// TestChanges tries the changes that docs/lifecycle.md lists: it drains one version, and goes on with
// the next. After a refusal the first version must still go on.
func TestChanges(t *testing.T) {
	type (
		ab         struct{ A, B int64 }
		ba         struct{ B, A int64 }
		abc        struct{ A, B, C int64 }
		ax         struct{ A, X int64 }
		one[T any] struct{ A T }
		tagged     struct {
			A int64
			X int64 `askback:"B"`
		}
	)
	same := func(n int) int { return n }
	mapped := func(tasks int, drop bool) version {
		return func(in stream.Stream[int], found func(any)) {
			if in = stream.Map(in, "map", same).Parallel(tasks); drop {
				in.Drop()
			}
			valued(7)(in, found)
		}
	}
	const kind, key, unopened = "stream.Convert", "the type of its key was", "has no place for the state"
	for _, c := range []struct {
		name          string
		from, to      version
		found, refuse string
	}{
		{"field added", valued(ab{1, 2}), valued(abc{}), "{A:1 B:2 C:0}", ""},
		{"field added in a slice", valued([]ab{{1, 2}}), valued([]abc{}), "[{A:1 B:2 C:0}]", ""},
		{"field added in a map", valued(map[int]ab{0: {1, 2}}), valued(map[int]abc{}), "map[0:{A:1 B:2 C:0}]", ""},
		{"fields reordered", valued(ab{1, 2}), valued(ba{}), "{B:2 A:1}", ""},
		{"field renamed with a tag", valued(ab{1, 2}), valued(tagged{}), "{A:1 X:2}", ""},
		{"field renamed", valued(ab{1, 2}), valued(ax{}), "", kind},
		{"field removed", valued(abc{1, 2, 0}), valued(ab{}), "", kind},
		{"wider integer", valued(one[int32]{300}), valued(one[int64]{}), "{A:300}", ""},
		{"narrower integer", valued(one[int64]{100}), valued(one[int8]{}), "{A:100}", ""},
		{"too narrow an integer", valued(one[int64]{300}), valued(one[int8]{}), "", kind},
		{"narrower float in a map", valued(map[int]float64{0: 1<<24 + 1}), valued(map[int]float32{}), "", kind},
		{"signed to unsigned in a map", valued(map[int]int{0: 1}), valued(map[int]uint{}), "", kind},
		{"signed to unsigned", valued(one[int64]{1}), valued(one[uint64]{}), "", kind},
		{"wider byte", valued(one[uint8]{1}), valued(one[uint64]{}), "{A:1}", ""},
		{"wider float", valued(one[float32]{1}), valued(one[float64]{}), "{A:1}", ""},
		{"string to bytes", valued(one[string]{"x"}), valued(one[[]byte]{}), "", kind},
		{"value to pointer", valued(one[int64]{1}), valued(one[*int64]{}), "", kind},
		{"number to struct", valued(int64(1)), valued(one[int64]{}), "", kind},

		{"wider key", grouped(int32(1)), grouped(int64(1)), "7", ""},
		{"key field renamed with a tag", grouped(ab{}), grouped(tagged{}), "7", ""},
		{"key field renamed", grouped(ab{}), grouped(ax{}), "", key},
		{"key field added", grouped(ab{}), grouped(abc{}), "", key},
		{"key fields reordered", grouped(ab{}), grouped(ba{}), "", key},
		{"key retyped", grouped(1), grouped("1"), "", key},
		{"too narrow a key", keyed(int64(1 << 40)), keyed(int32(0)), "0", ""},
		{"key of a State retyped", keyed(1), keyed("1"), "", "--drop-state keep.s"},

		{"state added", shaped("keep", 1, "s"), shaped("keep", 1, "t", "s"), "7", ""},
		{"entry moved to a second state", valued(7), moved, "was 7", ""},
		{"state renamed", shaped("keep", 1, "s"), shaped("keep", 1, "t"), "", unopened},
		{"empty state removed", shaped("keep", 1, "t", "s"), shaped("keep", 1, "s"), "", unopened},
		{"step renamed", shaped("keep", 1, "s"), shaped("hold", 1, "s"), "", "--rename-state keep=hold"},
		{"more tasks", shaped("keep", 1, "s"), shaped("keep", 2, "s"), "7", ""},
		{"more tasks without state", mapped(2, false), mapped(3, false), "7", ""},
		{"fused step added", valued(7), mapped(1, false), "7", ""},
		{"operator added", valued(7), mapped(2, false), "7", ""},
		{"Drop on a fused step", mapped(1, false), mapped(1, true), "7", ""},
		{"Drop on an operator", mapped(2, false), mapped(2, true), "7", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			_, err := deploy(t, dir, c.from, 1)
			must.Do(t, err)
			found, err := deploy(t, dir, c.to, 2)
			if found != c.found || (err == nil) != (c.refuse == "") || !strings.Contains(fmt.Sprint(err), c.refuse) {
				t.Fatalf("found %q, error %v; want %q, %q", found, err, c.found, c.refuse)
			}
			if err != nil {
				_, err = deploy(t, dir, c.from, 2)
				must.Do(t, err)
			}
		})
	}
}

type BalanceV1 struct {
	Payments int64
	Euros    float64
}

func convertBalances(top *stream.Topology) {
	stream.Convert(top, "ledger", func(old BalanceV1) (Balance, error) {
		return Balance{Payments: old.Payments, Cents: int64(math.Round(old.Euros * 100))}, nil
	})
}

// The conversion applies once, and may stay in the program.
func TestConversion(t *testing.T) {
	dir := t.TempDir()
	_, err := deploy(t, dir, job[int, int, BalanceV1]{1, 1, BalanceV1{2, 0.29}, "ledger", []string{"balances"}, 1}.declare, 1)
	must.Do(t, err)
	for i, want := range []string{"{Payments:2 Cents:29}", "{Payments:3 Cents:50}"} {
		now := job[int, int, Balance]{1, 1, Balance{3, 50}, "ledger", []string{"balances"}, 1 + i}
		if found, err := deploy(t, dir, now.declare, byte(2+i), convertBalances); found != want || err != nil {
			t.Fatalf("found %q, error %v; want %q", found, err, want)
		}
	}
}

// deploy runs a version until it has taken value n, drains it, and returns what it has found.
func deploy(t *testing.T, dir string, v version, n byte, more ...func(*stream.Topology)) (found string, err error) {
	taken := make(chan struct{})
	var once sync.Once
	top := stream.New("job")
	v(stream.From(top, "in", &counter{last: n}), func(old any) {
		once.Do(func() { found = fmt.Sprintf("%+v", old); close(taken) })
	})
	for _, declare := range more {
		declare(top)
	}
	_, err = askback.Run(t.Context(), top, askback.WithDir(dir), askback.WithDrain(taken, 0))
	return found, err
}

// A counter is a source of the numbers up to last. Then it is idle, so that the run can be drained.
type counter struct{ n, last byte }

func (c *counter) New() stream.Reader[int]    { return &counter{last: c.last} }
func (c *counter) Position(dst []byte) []byte { return append(dst, c.n) }
func (c *counter) Seek(position []byte) error { c.n = position[0]; return nil }

func (c *counter) Next(_ context.Context, out func(int)) error {
	if c.n == c.last {
		return spout.ErrIdle
	}
	c.n++
	out(int(c.n))
	return nil
}
