//go:build !quick

package stream

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	engine "github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/tuple"
)

type byUser = Keyed[uint64, hit]

// indexedSteps declare a step "it" of each kind that has an index.
var indexedSteps = map[string]func(j *indexedJob, k byUser){
	"tumbling": func(j *indexedJob, k byUser) { noted(j, Window(k, Tumbling(j.span)).DropLate().Count("it")) },
	"hopping":  func(j *indexedJob, k byUser) { noted(j, Window(k, Hopping(5*j.span/2, j.span)).DropLate().Count("it")) },
	"sessions": func(j *indexedJob, k byUser) { noted(j, Window(k, Sessions(j.span/20)).DropLate().Count("it")) },
	"revised hopping": func(j *indexedJob, k byUser) {
		noted(j, Revisions(Window(k, Hopping(2*j.span, j.span)).Lateness(j.span).DropLate().Count("it")))
	},
	"revised sessions": func(j *indexedJob, k byUser) {
		noted(j, Revisions(Window(k, Sessions(j.span/20)).Lateness(j.span).DropLate().Count("it")))
	},
	"expiry":      func(j *indexedJob, k byUser) { noted(j, k.ExpireAfter(j.span).Count("it")) },
	"deduplicate": func(j *indexedJob, k byUser) { noted(j, k.Deduplicate("it", j.span).DropLate()) },
	"sort":        func(j *indexedJob, k byUser) { noted(j, k.Sort("it").DropLate()) },
	"over": func(j *indexedJob, k byUser) {
		noted(j, AggregateOver(k, "it", j.span, Collect(func(all []hit) []hit { return all })).DropLate())
	},
	"join": func(j *indexedJob, k byUser) { noted(j, Join(k, k, Between(-j.span/4, j.span)).DropLate().Full("it")) },
	"window join": func(j *indexedJob, k byUser) {
		noted(j, Join(k, k, SameWindow(j.span)).DropLate().Inner("it"))
	},
	"enrich": func(j *indexedJob, k byUser) {
		noted(j, Enrich(k, k).Expire(j.span).DeleteWhen(func(h hit) bool { return h.Bytes%7 == 0 }).DropLate().Left("it"))
	},
	"process": func(j *indexedJob, k byUser) {
		noted(j, Process("it", func() *quietUsers { return &quietUsers{span: j.span} }, OnKeyed(k, (*quietUsers).take)))
	},
}

func noted[T any](j *indexedJob, s Stream[T]) {
	Filter(s, "note", func(v T) bool { j.results = append(j.results, fmt.Sprint(v)); return false })
}

// quietUsers emits the count of a user's recent hits when no more come.
type quietUsers struct {
	span  time.Duration
	hits  *State[uint64, int]
	quiet *Timers[uint64]
}

func (q *quietUsers) Open(c *Context) (err error) {
	if q.hits, err = OpenExpiringState[uint64, int](c, "hits", 2*q.span); err != nil {
		return err
	}
	q.quiet, err = OpenTimers(c, "quiet", func(_ *Context, user uint64, at time.Time, out func(string)) error {
		n, _ := q.hits.Get(user)
		out(fmt.Sprint(user, at, n))
		return nil
	})
	return err
}

func (q *quietUsers) take(_ *Context, h hit, _ func(string)) error {
	*q.hits.At(h.User)++
	q.quiet.Set(h.User, h.At.Add(q.span))
	return nil
}

// An indexedJob is one task of such a step, through its incarnations.
type indexedJob struct {
	kind  string
	span  time.Duration
	rules rules.Rules
	large int              // see task.Config.LargeState
	cache int64            // of the disk; 0: the state is in memory
	key   func(hit) uint64 // nil: the user

	deploy uint64 // see task.Config.Deploy

	stepTask
	store   *state.Store
	log     *changelog.Log
	begun   uint32
	files   map[changelog.ID][]byte
	chain   [][]byte
	results []string
}

type sizedContext struct {
	ruledContext
	contract.NoTask
	large  int
	deploy uint64
}

func (c sizedContext) Deploy() uint64 { return c.deploy }

func (c sizedContext) LargeState() int { return c.large }

// restart begins an incarnation from a snapshot of the one before, if there was one.
func (j *indexedJob) restart(t *testing.T) {
	if j.begun++; j.begun > 1 {
		j.snapshot(t)
		j.log.Close()
	} else {
		j.files = make(map[changelog.ID][]byte)
	}
	j.store, j.log = state.NewStore(), changelog.New(changelog.Options{Incarnation: j.begun, Writer: uint64(j.begun), FileSize: 1 << 20})
	if j.cache > 0 {
		d := disk.New(engine.LeastMemory)
		(*engine.Disk)(d).Settings().Cache = j.cache
		j.log.Attach((*engine.Store)(j.store).OnDisk((*engine.Disk)(d), engine.Place{Dir: t.TempDir()}, j.log))
	} else {
		j.log.Attach((*engine.Store)(j.store).InMemory(j.log, false))
	}
	t.Cleanup(j.log.Close)
	if j.key == nil {
		j.key = func(h hit) uint64 { return h.User }
	}
	top := New("hits")
	indexedSteps[j.kind](j, KeyBy(AssignTime(From(top, "hits", noHits{}), "clock", hitTime, 0), j.key))
	ctx := sizedContext{ruledContext{store: j.store, rules: j.rules}, contract.NoTask{}, j.large, j.deploy}
	j.stepTask = newStepTask(t, top, "it", ctx)
	if j.chain != nil {
		must.Get(j.log.Restore(must.Get(changelog.Read(j.chain)), changelog.Source{Fetch: func(f changelog.File, w io.Writer) error {
			_, err := w.Write(j.files[f.ID])
			return err
		}}))
	}
}

func (j *indexedJob) snapshot(t *testing.T) {
	for j.log.Freeze(true); !j.log.Ready(); {
		must.Get(j.log.Work(4096, false))
		if up, ok := j.log.Next(); ok {
			r := must.Get(up.Open())
			j.files[up.ID] = make([]byte, up.Size)
			_, err := io.ReadFull(r, j.files[up.ID])
			must.Do(t, errors.Join(err, r.Close()))
			j.log.Stored()
		}
	}
	j.chain = [][]byte{j.log.Take()}
}

func afterMillis(n int) time.Time { return time.UnixMilli(1.7e12 + int64(n)).UTC() }

// push gives the step a hit; its number chooses the side of a join.
func (j *indexedJob) push(number, user, millis int) {
	j.part.Ports[number%len(j.part.Ports)].At(operator.RefTo(&hit{uint64(user), afterMillis(millis), int64(number)}))
}

// indexed returns how many maps and entries the store has of the index.
func (j *indexedJob) indexed() (maps, entries int) {
	j.store.Sizes(func(name string, n, _ int) {
		if strings.HasSuffix(name, timeline.Suffix) {
			maps, entries = maps+1, entries+n
		}
	})
	return maps, entries
}

// misses returns how often this incarnation has looked for an entry on disk.
func (j *indexedJob) misses() (n uint64) {
	for _, m := range (*engine.Store)(j.store).RawMaps(true) {
		n += m.Misses()
	}
	return n
}

// play runs hits that are out of order, some of them late. It calls between three times.
func (j *indexedJob) play(t *testing.T, seed uint64, between func()) {
	r := rand.New(rand.NewPCG(seed, 0))
	j.restart(t)
	for i := range 2000 {
		if j.push(i, r.IntN(1+r.IntN(1+r.IntN(200))), 10*(i+r.IntN(300)-40)); i%10 == 0 {
			j.advance(afterMillis(10 * i))
		}
		if i%600 == 555 {
			between()
		}
	}
	if j.advance(bolt.EndOfTime); j.host.Failed() || len(j.results) < 100 {
		t.Fatalf("seed %d: failed: %v, %d results", seed, j.host.Failed(), len(j.results))
	}
}

// Results and their order depend neither on where an index is nor on restores.
func TestIndexChangesNoResult(t *testing.T) {
	seed := rand.Uint64()
	for _, kind := range nightly.Cases(slices.Sorted(maps.Keys(indexedSteps))...) {
		want := indexedJob{kind: kind, span: time.Second}
		want.play(t, seed, func() {})
		for name, j := range map[string]*indexedJob{
			"scanned": {}, "stored": {large: 1}, "moved": {large: 40 * 512}, "upgraded": {large: 1, rules: rules.Fifth}, "on disk": {large: 1, cache: 1},
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				j.kind, j.span = kind, want.span
				want := &want
				if j.rules != rules.Latest { // other values are late under earlier rules
					want = &indexedJob{kind: kind, span: j.span, rules: j.rules}
					want.play(t, seed, func() {
						if want.rules != rules.Latest {
							want.rules = rules.Latest
							want.restart(t)
						}
					})
				}
				j.play(t, seed, func() {
					if maps, entries := j.indexed(); maps == 0 || (entries > 0) != (j.large > 0) {
						t.Errorf("seed %d: under rules %d the index has %d maps and %d entries", seed, j.rules, maps, entries)
					}
					j.rules = rules.Latest
					j.restart(t)
				})
				if !slices.Equal(j.results, want.results) {
					t.Errorf("seed %d: %d results are not the %d of a task that was never restored", seed, len(j.results), len(want.results))
				}
			})
		}
	}
}

// The values of a key are found in the same order, wherever the index is.
func TestFindInAJoin(t *testing.T) {
	var found [2][]string
	for large := range found {
		j := indexedJob{kind: "window join", span: time.Second, large: large}
		j.restart(t)
		for i, millis := range []int{2500, 900, 2100, 100, 300, 2200} {
			j.push(i, 7, millis)
			j.push(i, 8, millis)
		}
		must.Do(t, j.Find("it", []byte{7}, func(e *operator.Entry) { found[large] = append(found[large], fmt.Sprint(e.Table, e.Value)) }))
	}
	if len(found[0]) != 6 || !slices.Equal(found[0], found[1]) {
		t.Errorf("found %q, and with a stored index %q", found[0], found[1])
	}
}

// A restored task reads a few entries, however many it has. On disk each of them is counted.
func TestRestoredTaskScansNothing(t *testing.T) {
	const users = 3000
	for kind := range indexedSteps {
		j := indexedJob{kind: kind, span: time.Hour, cache: 1 << 20}
		j.restart(t)
		j.advance(afterMillis(0))
		for i := range users {
			j.push(i, i, 1000+i)
		}
		j.restart(t)
		j.push(0, 0, 5000)
		j.advance(afterMillis(1002))
		few := j.misses()
		j.advance(afterMillis(1e8))
		if all := j.misses(); few > 100 || all < users {
			t.Errorf("%s: %d reads to go on, and %d to close all of %d users", kind, few, all, users)
		}
	}
}

// After a deploy a stored index gives the results of one that is built by the new program.
func TestIndexFollowsADeploy(t *testing.T) {
	const seed = 1
	shorten := func(j *indexedJob) { j.span /= 2 }
	rekey := func(j *indexedJob) { j.key = func(h hit) uint64 { return h.User + 1000 } }
	for kind, change := range map[string]func(*indexedJob){"expiry": shorten, "deduplicate": shorten, "process": shorten, "join": rekey, "window join": rekey, "enrich": rekey} {
		jobs := []*indexedJob{{kind: kind, span: 2 * time.Second}, {kind: kind, span: 2 * time.Second, large: 1}}
		for _, j := range jobs {
			j.play(t, seed, func() { change(j); j.restart(t) })
		}
		if !slices.Equal(jobs[0].results, jobs[1].results) {
			t.Errorf("%s, seed %d: the results differ", kind, seed)
		}
	}
}

// A deploy gives one of many buffered values another key. It finds its partner, and only one restore scans.
func TestJoinFollowsADeployThatChangesOneKey(t *testing.T) {
	const users, renamed = 1000, 501
	for _, kind := range []string{"join", "window join", "enrich"} {
		jobs := []*indexedJob{{}, {large: 1}, {cache: 1 << 20}}
		for _, j := range jobs {
			j.kind, j.span = kind, time.Hour
			j.restart(t)
			j.advance(afterMillis(0))
			for user := range users {
				j.push(1, user, 1000)
			}
			j.deploy++
			j.key = func(h hit) uint64 {
				if h.User == renamed {
					return users
				}
				return h.User
			}
			j.restart(t)
			j.advance(afterMillis(1))
			j.restart(t)
			j.push(0, users, 1001)
			if j.cache > 0 && j.misses() > 100 {
				t.Errorf("%s: %d reads at the second restore", kind, j.misses())
			}
			j.advance(bolt.EndOfTime)
			if !slices.Equal(j.results, jobs[0].results) {
				t.Errorf("%s: the results with a stored index differ", kind)
			}
		}
	}
}

// After Fetch the tuples of a frame find their entries in the cache. A key function that panics does not end it.
func TestFetch(t *testing.T) {
	all := hits(t, 1200, 1<<30)[1000:]
	var frame []byte
	for _, h := range all {
		frame = append(tuple.AppendWatermark(frame, 0), h.Encoded()...)
	}
	from := tuple.Origin{Channel: &msgid.Channel{Source: msgid.Alias{Operator: "hits"}}, First: 1, Fields: all[0].Fields()}
	for _, kind := range []string{"tumbling", "sessions", "expiry", "deduplicate", "process"} {
		panics := false
		j := indexedJob{kind: kind, span: time.Hour, cache: 4 << 20, key: func(h hit) uint64 {
			if panics && h.Bytes == 1199 {
				panic("no key")
			}
			return h.User
		}}
		run := func(tuples []tuple.Tuple) {
			for _, h := range tuples {
				must.Do(t, j.Execute(t.Context(), h, nil))
			}
		}
		j.restart(t)
		j.advance(afterMillis(0))
		run(all)
		j.restart(t)
		run(all[:1])
		panics = true
		j.Fetch(frame, from)
		panics = false
		fetched := j.misses()
		if run(all); fetched < 190 || j.misses() > fetched+10 {
			t.Errorf("%s: %d entries were fetched, and %d read afterwards", kind, fetched, j.misses()-fetched)
		}
	}
}
