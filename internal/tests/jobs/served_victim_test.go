package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

const victimVariable = "ASKBACK_TEST_VICTIM"

// A victimRun is one process of TestHistoriesUnderKills. It prints a sighting for each read.
type victimRun struct {
	Dir   string
	Seed  uint64
	Plan  int  // another one has other numbers of tasks
	Kills int  // of tasks
	Drain bool // at once, without readers
}

// A sighting is one answer. N only rises.
type sighting struct {
	Kind, Key string
	N         int64
	Floor     int64  // the greatest N that this process had read when the read began
	Hash      uint64 // of a chain
	Wrong     string // why the answer never existed
}

// A link is a state of a chain. It depends on the order of two inputs, and on chance.
type link struct {
	Key  string
	N    int64
	Hash uint64
}

type chain struct{ links *stream.State[int64, link] }

func (p *chain) Open(c *stream.Context) (err error) {
	p.links, err = stream.OpenState[int64, link](c, "links")
	return err
}

func (p *chain) take(c *stream.Context, i int64, out func(link)) error {
	l := p.links.At(keyOf(i))
	*l = link{fmt.Sprint("chain ", keyOf(i)), l.N + 1, 31*l.Hash + uint64(i)}
	if i%16 == 0 {
		l.Hash ^= c.Rand()
	}
	out(*l)
	return nil
}

const servedKeys, pairs = 4, 50

func keyOf(i int64) int64 { return i % servedKeys }

// transfer returns the i-th value of a log. Transaction n sets account n%pairs to n, after a value that
// is never committed, and its twin to -n.
func transfer(i int64) edit {
	n := i/4 + 1
	id := int(n % pairs)
	return []edit{put(id, -1), put(id, n), put(pairs+id, -n), commit}[i%4]
}

func (run victimRun) topology() *stream.Topology {
	top, tasks := stream.New("victim"), 2+run.Plan%2
	numbers := func(name string) stream.Stream[int64] {
		return stream.From(top, name, stream.Generate(0, func(i int64) int64 { return i }).Rate(2000))
	}
	a, b := numbers("a"), numbers("b")
	stream.KeyBy(a, keyOf).Count("count").Parallel(tasks)
	stream.KeyBy(a, func(i int64) int64 { return i % 400 }).Count("seldom") // a snapshot has most of its values
	both := stream.KeyBy(stream.Merge(a, b), keyOf)
	links := stream.Process("chain", func() *chain { return new(chain) }, stream.OnKeyed(both, (*chain).take))
	stream.To(links.Parallel(tasks).Global(), "out", files.Write(format.JSON[link](), filepath.Join(run.Dir, "chains")))
	when := func(i int64) time.Time { return noon.Add(time.Duration(i) * time.Second) }
	timed := stream.AssignTime(b, "timed", when, 0)
	stream.Window(stream.KeyBy(timed, keyOf), stream.Hopping(400*time.Second, 100*time.Second)).DropLate().Count("hops")
	accounts := accountsOf(stream.From(top, "edits", stream.Generate(0, transfer).Rate(2000))).Parallel(tasks)
	table.Serve(accounts, "served", func(a servedAccount) int { return a.ID })
	return top
}

func (run victimRun) main(ctx context.Context) error {
	options := []askback.Option{askback.WithDir(filepath.Join(run.Dir, "store"))}
	if run.Drain {
		now := make(chan struct{})
		close(now)
		_, err := askback.Run(ctx, run.topology(), append(options, askback.WithDrain(now, time.Minute))...)
		return err
	}
	if run.Seed%2 == 0 {
		options = append(options, askback.WithSnapshotEvery(50*time.Millisecond))
	}
	r := &readers{newest: map[string]int64{}, answers: make(chan struct{})}
	for _, read := range []func(context.Context) error{
		r.count, r.seldom, r.chain, r.chain, r.window, r.row, r.served, r.state, r.listing,
	} {
		go r.repeat(ctx, read)
	}
	killer := faults.Control(func(c *faults.Controller) { go r.kill(c, run) })
	_, err := askback.Run(ctx, run.topology(), append(options, askback.WithJob(&r.job), killer)...)
	return err
}

type readers struct {
	job     askback.Job
	answers chan struct{}

	mu     sync.Mutex
	newest map[string]int64
}

func (r *readers) repeat(ctx context.Context, read func(context.Context) error) {
	for ; ; time.Sleep(time.Millisecond) {
		err := read(ctx)
		if err != nil && !errors.Is(err, askback.ErrUnavailable) {
			r.print(sighting{Wrong: err.Error()})
		}
	}
}

// kill kills random tasks, each after some answers.
func (r *readers) kill(c *faults.Controller, run victimRun) {
	chance, tasks := rand.New(rand.NewPCG(run.Seed, 1)), c.Plan().Tasks
	for kills := 0; kills < run.Kills; {
		for range 50 + chance.IntN(300) {
			<-r.answers
		}
		if c.Kill(tasks[chance.IntN(len(tasks))].Alias) {
			kills++
			r.print(sighting{Kind: "kill"})
		}
	}
}

func (r *readers) print(s sighting) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newest[s.Key] = max(r.newest[s.Key], s.N)
	_ = json.NewEncoder(os.Stdout).Encode(s) // one write, which a kill does not cut
	select {
	case r.answers <- struct{}{}:
	default:
	}
}

// sight prints what a read of a key returns.
func (r *readers) sight(kind, key string, read func(*sighting) error) error {
	r.mu.Lock()
	s := sighting{Kind: kind, Key: key, Floor: r.newest[key]}
	r.mu.Unlock()
	err := read(&s)
	if err == nil {
		r.print(s)
	}
	return err
}

func (r *readers) count(ctx context.Context) error  { return r.countOf(ctx, "count") }
func (r *readers) seldom(ctx context.Context) error { return r.countOf(ctx, "seldom") }

func (r *readers) countOf(ctx context.Context, step string) error {
	key := rand.Int64N(servedKeys)
	return r.sight(step, fmt.Sprint(step, " ", key), func(s *sighting) (err error) {
		s.N, _, err = askback.Values[int64, int64](&r.job, step).Get(ctx, key)
		return err
	})
}

func (r *readers) state(ctx context.Context) error {
	key := fmt.Sprint(rand.Int64N(servedKeys))
	return r.sight("state", "count "+key, func(s *sighting) error {
		for e, err := range r.job.State(ctx, "count", key) {
			if err != nil {
				return err
			}
			s.N, _ = strconv.ParseInt(string(e.Value), 10, 64)
		}
		return nil
	})
}

func (r *readers) chain(ctx context.Context) error {
	key := rand.Int64N(servedKeys)
	return r.sight("chain", fmt.Sprint("chain ", key), func(s *sighting) error {
		l, _, err := askback.Values[int64, link](&r.job, "chain.links").Get(ctx, key)
		s.N, s.Hash = l.N, l.Hash
		return err
	})
}

// window takes the newest value of a key from its last window, and expects the others to end there too.
func (r *readers) window(ctx context.Context) error {
	key := rand.Int64N(servedKeys)
	return r.sight("window", fmt.Sprint("window ", key), func(s *sighting) error {
		open, err := askback.Windows[int64, int64](&r.job, "hops").Get(ctx, key)
		for i := len(open) - 1; i >= 0; i-- {
			start := int64(open[i].Start.Sub(noon) / time.Second)
			upTo := max(0, start)/servedKeys + open[i].Value
			s.N = max(s.N, upTo)
			if upTo != min(s.N, (start+400)/servedKeys) {
				s.Wrong = fmt.Sprint(open)
			}
		}
		return err
	})
}

func (r *readers) row(ctx context.Context) error    { return r.account(ctx, "row", "accounts") }
func (r *readers) served(ctx context.Context) error { return r.account(ctx, "served", "served") }

func (r *readers) account(ctx context.Context, kind, step string) error {
	id := rand.IntN(pairs)
	return r.sight(kind, fmt.Sprint(step, " ", id), func(s *sighting) error {
		a, found, err := askback.Values[int, servedAccount](&r.job, step).Get(ctx, id)
		s.N = a.Cents
		if found && a.Cents%pairs != int64(id) {
			s.Wrong = fmt.Sprint(a)
		}
		return err
	})
}

// listing expects exactly the rows that the log has after the newest transaction among them.
func (r *readers) listing(ctx context.Context) error {
	step := []string{"accounts", "served"}[rand.IntN(2)]
	return r.sight("listing", step, func(s *sighting) error {
		got, want := map[int]int64{}, map[int]int64{}
		for e, err := range askback.Values[int, servedAccount](&r.job, step).All(ctx) {
			if err != nil {
				return err
			}
			got[e.Key] += e.Value.Cents
			s.N = max(s.N, e.Value.Cents)
		}
		for n := max(1, s.N-pairs+1); n <= s.N; n++ {
			want[int(n%pairs)], want[int(pairs+n%pairs)] = n, -n
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			s.Wrong = fmt.Sprint(got, " is not ", want)
		}
		return nil
	})
}
