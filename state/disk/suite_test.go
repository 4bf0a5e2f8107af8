package disk_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/state"
)

var seeds = flag.Int("seeds", nightly.Seeds(3, 200), "how many runs TestBackends makes of each backend")

// Each backend answers random calls as a store without one does, whatever happens to its task. The
// name of a subtest ends with its seed.
func TestBackends(t *testing.T) {
	for name, d := range map[string]*state.Disk{
		"memory": nil, "no cache": withCache(1), "small cache": withCache(96 << 10), "large cache": withCache(4 << 20),
	} {
		for seed := range *seeds {
			if testing.Short() && seed > 0 { // seed 0 makes its bases in the background
				break
			}
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				r := &trial{job: newJob(t, d), Rand: rand.New(rand.NewPCG(uint64(seed), 0)), keys: []int{400, 20, 3000, 150}[seed%4]}
				r.fileSize = 1 << (8 + seed%5)
				r.blocks = seed%3 != 0 // else the seed does not decide when a base is ready
				r.restart()
				for range nightly.Pick(4000, 20_000) {
					r.step()
				}
				r.both((*user).all)
			})
		}
	}
}

// A trial runs a task beside a model, which is a plain store.
type trial struct {
	*job
	*rand.Rand
	keys           int
	task, standby  *task
	got, want      *user
	frozen, stored []byte // snapshots of the model
}

func (r *trial) step() {
	switch n := r.IntN(1000); {
	case n < 3:
		r.restart()
	case n < 4:
		r.task.log.Reset()
		r.task.frozen = false
	case n < 20 && r.chain != nil:
		if r.standby == nil {
			if r.standby = r.startAs(true); r.IntN(2) == 0 {
				newUser(r.standby.Store, r.keys)
			}
		}
		must.Do(r.t, r.standby.restore())
	case n < 70 && !r.task.frozen:
		r.task.freeze(r.IntN(8) == 0)
		for r.want.store.Begin(true); !must.Get(r.want.store.Step(1000)); {
		}
		r.frozen = r.want.store.Take()
	case n < 450:
		was := r.task.frozen
		if must.Get(r.task.work(1 << r.IntN(12))); was && !r.task.frozen {
			r.stored = r.frozen
		}
	case n == 450 && r.IntN(4) == 0 && (r.disk != nil || !r.task.log.Recording() && r.frozen == nil):
		r.both((*user).clear) // the runtime does so only before the first snapshot
	default:
		r.both((*user).act)
	}
}

func (r *trial) restart() {
	if r.task != nil {
		r.task.log.Close()
	}
	r.task = r.start()
	r.got, r.want = newUser(r.task.Store, r.keys), newUser(state.NewStore(), r.keys)
	r.both((*user).write) // as a Prepare may
	if r.chain == nil {
		return
	}
	if r.standby != nil && r.IntN(2) == 0 {
		if !must.Get(r.task.log.Adopt(r.standby.log)) && r.disk != nil {
			r.t.Fatal("the standby's state was not adopted")
		}
		r.standby.log.Close()
		r.standby = nil
	}
	must.Do(r.t, r.task.restore())
	must.Do(r.t, r.want.store.Apply(r.stored))
	if r.IntN(2) == 0 { // else the cache stays cold
		r.both((*user).all)
	}
}

// both has the task and the model do the same, and compares what they saw.
func (r *trial) both(do func(*user)) {
	seed := r.Uint64()
	for _, u := range []*user{r.got, r.want} {
		u.Rand, u.seen = rand.New(rand.NewPCG(seed, 0)), nil
		do(u)
		u.see("counts", u.texts.Len(), u.texts.NextNumber(), u.ids.Len(), u.ids.NextNumber(), u.store.Len(), u.store.Used(), u.store.Unopened())
	}
	for i, want := range r.want.seen {
		if got := r.got.seen[i]; got != want {
			r.t.Fatalf("answer %d of incarnation %d:\n got %s\nwant %s", i, r.writers, got, want)
		}
	}
}

type item struct {
	N    int
	List []int
}

// A user makes random calls on two maps, and notes the answers.
type user struct {
	*rand.Rand
	keys    int
	store   *state.Store
	texts   *state.Map[string, item]
	ids     *state.Map[int32, int64]
	watches [2]*keyed.Watch // of texts
	seen    []string
}

func newUser(s *state.Store, keys int) *user {
	return &user{store: s, keys: keys,
		texts: must.Get(state.Open[string, item](s, "texts")), ids: must.Get(state.Open[int32, int64](s.Within("step"), "ids"))}
}

func (u *user) see(what ...any) { u.seen = append(u.seen, fmt.Sprintln(what...)) }

func (u *user) seeRow(what string, r keyed.Row) { u.see(what, r.Number, r.Text, (*item)(r.Value)) }

func (u *user) id() int32 { return int32(u.IntN(1+u.IntN(u.keys)) - 5) }

func (u *user) text() string {
	n := int(u.id())
	return strings.Repeat(strconv.Itoa(n), min(n*n, 1+n&7))
}

func (u *user) number() uint64 { return u.Uint64N(u.texts.NextNumber() + 2) }

func (u *user) change(v *item) {
	u.see("before", *v)
	v.N, v.List = v.N+1, append(v.List[:len(v.List)%4], u.IntN(100))
}

func (u *user) act() {
	[]func(){u.write, u.write, u.write, u.remove, u.read, u.read, u.each, u.walk, u.watch, u.watch}[u.IntN(10)]()
}

// write holds a pointer while it uses the other map.
func (u *user) write() {
	v := u.texts.Entry(u.text())
	for range u.IntN(8) {
		*u.ids.Entry(u.id()) += int64(v.N + 1)
	}
	u.change(v)
}

func (u *user) remove() {
	u.see("Delete", u.texts.Delete(u.text()), u.ids.Delete(u.id()))
	for range u.IntN(5) { // as a queue
		if n, id, v := u.ids.From(0); v != nil {
			u.see("From(0)", n, id, *v)
			u.ids.Delete(id)
		}
	}
}

func (u *user) read() {
	key, r := []byte(u.text()), (*keyed.Map)(u.texts)
	switch u.IntN(7) {
	case 0:
		if v, ok := u.texts.Peek(key); ok {
			u.see("Peek", v, u.texts.Number(key))
		}
	case 1:
		n, k, v := u.texts.From(u.number())
		u.see(u.ids.Get(u.id()))
		u.see("From", n, k, v)
	case 2:
		for n, i := u.number(), uint64(0); i < 6; i++ {
			u.see(u.texts.ByNumber(n + i))
		}
	case 3:
		u.seeRow("ByText", r.ByText(key))
		u.see("ByID", (*keyed.Map)(u.ids).ByID(uint64(u.id())).Number)
	case 4:
		u.seeRow("From", r.From(u.number()))
	case 5:
		r.Fetch([][]byte{key, []byte(u.text()), key, []byte(u.text())})
		(*keyed.Map)(u.ids).FetchIDs([]uint64{uint64(u.id()), uint64(u.id())})
	case 6:
		raw := (*keyed.Store)(u.store).RawMaps(true)[0]
		u.change((*item)(must.Get(raw.Import(key, raw.NextNumber()+u.Uint64N(3)))))
	}
}

func (u *user) each() {
	keys := make([]string, u.IntN(1+u.IntN(1+u.IntN(100))))
	for i := range keys {
		keys[i] = u.text()
	}
	for _, v := range u.texts.EntryEach(keys) {
		if u.change(v); u.IntN(8) == 0 {
			u.texts.Delete(keys[u.IntN(len(keys))])
		}
	}
}

func (u *user) walk() {
	var keys []string
	for k, v := range u.texts.All() {
		keys = append(keys, k)
		switch u.see("All", k, v); u.IntN(12) {
		case 0:
			u.see("keys", keys)
			return
		case 1:
			u.texts.Delete(k)
		case 2:
			u.texts.Delete(u.text())
		case 3:
			u.change(u.texts.Entry(u.text()))
		}
	}
}

func (u *user) watch() {
	w := &u.watches[u.IntN(2)]
	switch n := u.IntN(20); {
	case *w == nil && n < 3:
		*w = (*keyed.Map)(u.texts).Watch(func(r keyed.Row) {
			u.ids.Get(int32(r.Number % 50))
			u.seeRow("gone", r)
		})
	case *w == nil:
	case n == 0:
		(*w).Close()
		*w = nil
	case n < 5:
		(*w).Begin()
	case n < 8:
		(*keyed.Map)(u.texts).Revise(u.number())
	default:
		u.see("over", (*w).Round(func(r keyed.Row, again bool) bool {
			u.seeRow(fmt.Sprint("Round ", again), r)
			return u.IntN(30) > 0
		}), (*w).Pending())
	}
}

func (u *user) clear() {
	for _, w := range slices.DeleteFunc(u.watches[:], func(w *keyed.Watch) bool { return w == nil }) {
		w.Close()
	}
	clear(u.watches[:])
	(*keyed.Store)(u.store).RawMaps(true)[u.IntN(2)].Clear()
}

func (u *user) all() {
	for n, k, v := u.texts.From(0); v != nil; n, k, v = u.texts.From(n + 1) {
		u.see("text", n, k, *v)
	}
	for k, v := range u.ids.All() {
		u.see("id", k, v)
	}
}
