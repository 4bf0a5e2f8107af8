package lookup

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
)

// Settings describe the calls of a step.
type Settings struct {
	InFlight int           // tries that run at a time in one task, at least 1
	Timeout  time.Duration // of one try

	// A call that has failed is tried again Retries times, after pauses that double from First to Longest. All that is
	// repeated Rounds times, Pause apart.
	Retries        int
	First, Longest time.Duration
	Rounds         int
	Pause          time.Duration

	Panics bool // a second panic is an error like any other; else it is permanent

	CacheSize int           // answers; 0: there is no cache
	CacheFor  time.Duration // since the answer came
}

// Calls are the calls of one incarnation of a task. Its methods are for the goroutine of the task.
type Calls struct {
	// Slow, if it is set, decides when a call of a repeatable run is done: Begin gives it the function that makes it so.
	Slow func(done func())

	of     Settings
	strays *atomic.Int64
	alias  msgid.Alias
	ctx    context.Context
	end    context.CancelFunc
	now    func() time.Time
	wake   func()

	retries atomic.Uint64
	workers sync.WaitGroup

	cache cache
	time  time.Time   // by which answers age; zero: see Turn
	news  atomic.Bool // there are calls in fresh

	mu      sync.Mutex
	queue   list.List // of the calls that wait for a worker; the task bounds it, see Ahead
	working int
	pausing map[*Call]*time.Timer
	settled []*Call // have their results, and are not done yet; see gather
	flusher *time.Timer
	fresh   []*Call // have their results, and the cache does not know that yet
}

// A Call is the question for one value, with all its tries.
type Call struct {
	f      func(context.Context) (any, error)
	key    string
	queued bool // workers make it; else the task does, without pauses

	failures, outages, panics int

	came  time.Time     // the answer, if it is cached
	place *list.Element // in cache.used; nil while the call is under way

	away   atomic.Pointer[Outage]
	done   atomic.Bool
	answer any
	err    error
}

// Done reports whether the call has its result.
func (c *Call) Done() bool { return c.done.Load() }

// Result returns the answer or the error of a call that is done. Values with equal keys share the answer.
func (c *Call) Result() (any, error) { return c.answer, c.err }

// An Outage is what the last tries of a call have met.
type Outage struct {
	Err   error     // of the last one
	Since time.Time // when the first one failed
}

// Away returns the outage that the call waits out; nil if there is none.
func (c *Call) Away() *Outage { return c.away.Load() }

// New returns the calls of a task. Strays counts the functions that were left behind and still run; all tasks of a step
// and their incarnations share it.
func New(of Settings, strays *atomic.Int64) *Calls {
	c := &Calls{of: of, strays: strays, now: time.Now, pausing: make(map[*Call]*time.Timer)}
	c.ctx, c.end = context.WithCancel(context.Background())
	c.cache.size, c.cache.keep = of.CacheSize, of.CacheFor
	return c
}

// Start gives the calls the context of their task, and the clock of the cache. Wake is called, on any goroutine, when a
// call is done or meets an outage.
//
// Without wake a run is repeatable: Begin makes each call before it returns, pauses take no time, and an outage is the
// call's result.
func (c *Calls) Start(ctx context.Context, alias msgid.Alias, now func() time.Time, wake func()) {
	c.end()
	c.ctx, c.end = context.WithCancel(ctx)
	c.alias, c.now, c.wake = alias, now, wake
}

// InFlight returns how many tries run at a time.
func (c *Calls) InFlight() int { return c.of.InFlight }

// Retries returns how many tries have followed an error of a value.
func (c *Calls) Retries() uint64 { return c.retries.Load() }

// Turn has the next Find read the clock. The task calls it before it begins some tuples in a row.
func (c *Calls) Turn() { c.time = time.Time{} }

// Find returns the call of a key, if the cache has one that is under way or is kept.
func (c *Calls) Find(key []byte) *Call {
	if c.cache.size == 0 {
		return nil
	}
	if c.news.Load() {
		c.mu.Lock()
		for _, call := range c.fresh {
			c.cache.settle(call)
		}
		c.fresh = nil
		c.news.Store(false)
		c.mu.Unlock()
		c.Turn()
	}
	if c.time.IsZero() {
		c.time = c.now()
	}
	return c.cache.find(key, c.time)
}

// Begin begins a call of f. With a cache it returns the call of the same key instead, if that is under way or is kept.
func (c *Calls) Begin(key []byte, f func(context.Context) (any, error)) *Call {
	c.Turn()
	if call := c.Find(key); call != nil {
		return call
	}
	call := &Call{f: f, key: string(key), queued: c.wake != nil}
	if c.cache.expect(call); call.queued {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.queue.PushBack(call)
		c.hire()
		return call
	}
	if c.complete(call); c.Slow != nil {
		call.done.Store(false)
		c.Slow(func() { call.done.Store(true) })
	}
	return call
}

// Make makes a call before it returns, without the cache. It is for a tuple that was not begun.
func (c *Calls) Make(f func(context.Context) (any, error)) *Call {
	call := &Call{f: f}
	c.complete(call)
	return call
}

// complete makes all tries of a call, without pauses.
func (c *Calls) complete(call *Call) {
	for settled := false; !settled; {
		_, settled = c.attempt(call)
	}
	call.done.Store(true)
}

// hire starts a worker, if there is room for one. The caller holds mu.
func (c *Calls) hire() {
	if c.working < c.of.InFlight && c.ctx.Err() == nil {
		c.working++
		c.workers.Go(c.work)
	}
}

func (c *Calls) work() {
	for call := c.next(); call != nil; call = c.next() {
		if pause, settled := c.attempt(call); settled {
			c.report(call)
		} else {
			c.later(call, pause)
		}
	}
}

// gather is how long results gather while a round of calls is queued. The task stores a snapshot for each batch of answers,
// and one for each answer would take more CPU than the calls do.
const gather = 5 * time.Millisecond

// report makes a settled call done, at once or with those that follow.
func (c *Calls) report(call *Call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settled = append(c.settled, call)
	switch {
	case c.queue.Len() < c.of.InFlight || c.ctx.Err() != nil:
		c.flush()
	case c.flusher == nil:
		c.flusher = time.AfterFunc(gather, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.flush()
		})
	}
}

// flush makes the settled calls done. The caller holds mu.
func (c *Calls) flush() {
	if c.flusher != nil {
		c.flusher.Stop()
		c.flusher = nil
	}
	if len(c.settled) == 0 {
		return
	}
	for _, call := range c.settled {
		call.done.Store(true)
	}
	c.settled = nil
	c.wake()
}

// next takes a call from the queue. If it returns nil, the worker ends.
func (c *Calls) next() *Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queue.Len() == 0 || c.ctx.Err() != nil {
		c.working--
		return nil
	}
	return c.queue.Remove(c.queue.Front()).(*Call)
}

// later queues a call again after a pause. It goes first then, since the answers behind it wait for it.
func (c *Calls) later(call *Call, pause time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return
	}
	if call.Away() != nil {
		c.wake() // the task reports it
	}
	c.pausing[call] = time.AfterFunc(pause, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.pausing, call)
		c.queue.PushFront(call)
		c.hire()
	})
}

// The pauses of an outage double from the first to the longest.
const (
	firstOutage   = 10 * time.Millisecond
	longestOutage = 5 * time.Second
)

// attempt tries a call once. Afterwards the call is settled: it has its result. Or it is to be tried again after the pause.
func (c *Calls) attempt(call *Call) (pause time.Duration, settled bool) {
	o, s := c.try(call.f), &c.of
	if call.queued && bolt.IsOutage(o.err) {
		away := &Outage{o.err, time.Now()}
		if was := call.Away(); was != nil {
			away.Since = was.Since
		}
		call.away.Store(away)
		call.outages++
		return doubled(firstOutage, call.outages-1, longestOutage), false
	}
	call.away.Store(nil)
	round, retry := call.failures/(s.Retries+1), call.failures%(s.Retries+1)
	switch {
	case o.panicked != nil:
		if call.panics++; call.panics == 1 { // its cause may have passed
			return 0, false
		}
		o.err = c.panicError(o.panicked)
	case o.err == nil, bolt.IsOutage(o.err), bolt.IsPermanent(o.err), c.ctx.Err() != nil:
	case retry < s.Retries, round < s.Rounds:
		call.failures++
		c.retries.Add(1)
		if retry < s.Retries {
			return doubled(s.First, retry, s.Longest), false
		}
		return s.Pause, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	call.f, call.answer, call.err = nil, o.answer, o.err
	if c.of.CacheSize > 0 {
		call.came, c.fresh = c.now(), append(c.fresh, call)
		c.news.Store(true)
	}
	return 0, true
}

// doubled returns a pause that was doubled n times, but no more than the longest.
func doubled(pause time.Duration, n int, longest time.Duration) time.Duration {
	if pause > longest>>n {
		return longest
	}
	return pause << n
}

// Close ends the calls, and waits for their goroutines: for a function that ignores its context, no longer than grace.
func (c *Calls) Close() {
	c.mu.Lock()
	c.end()
	c.flush()
	for _, timer := range c.pausing {
		timer.Stop()
	}
	c.mu.Unlock()
	c.workers.Wait()
}
