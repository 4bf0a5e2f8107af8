//go:build linux

package jobs

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

const keys = 101

// A damagedJob sums the numbers below upTo by key, and checks each sum against the formula.
type damagedJob struct {
	upTo    int64
	padding int    // bytes of each key's state
	atEnd   func() // is called when all numbers are read; default: the job is drained
	onSum   func(n int64)

	mu    sync.Mutex
	seen  map[int64]bool
	wrong error
}

type account struct {
	Sum     int64
	Padding []byte
}

type subtotal struct{ N, Sum int64 }

// numbers is the source. It rests often, so that snapshots are taken on the way.
type numbers struct {
	next, upTo int64
	rested     bool
	atEnd      func()
}

func (s numbers) New() stream.Reader[int64]   { return &s }
func (s *numbers) Position(dst []byte) []byte { return strconv.AppendInt(dst, s.next, 10) }

func (s *numbers) Seek(at []byte) (err error) {
	s.next, err = strconv.ParseInt(string(at), 10, 64)
	return err
}

func (s *numbers) Next(_ context.Context, out func(int64)) error {
	if s.next >= s.upTo {
		s.atEnd()
		return spout.ErrIdle
	}
	s.rested = !s.rested && s.next%10 == 0
	if s.rested {
		return spout.ErrIdle
	}
	out(s.next)
	s.next++
	return nil
}

type summer struct{ accounts *stream.State[int64, account] }

func (p *summer) Open(c *stream.Context) (err error) {
	p.accounts, err = stream.OpenState[int64, account](c, "accounts")
	return err
}

func (j *damagedJob) add(p *summer, _ *stream.Context, n int64, out func(subtotal)) error {
	a := p.accounts.At(n % keys)
	a.Sum += n
	a.Padding = make([]byte, j.padding)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(a.Padding) // it cannot fail
	out(subtotal{n, a.Sum})
	return nil
}

func (j *damagedJob) check(_ context.Context, got subtotal) error {
	var want int64
	for n := got.N; n >= 0; n -= keys {
		want += n
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if got.Sum != want {
		j.wrong = fmt.Errorf("the sum up to %d is %d, want %d", got.N, got.Sum, want)
	}
	j.seen[got.N] = true
	if j.onSum != nil {
		j.onSum(got.N)
	}
	return nil
}

func (j *damagedJob) run(ctx context.Context, options ...askback.Option) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	drain := make(chan struct{})
	atEnd := j.atEnd
	if atEnd == nil {
		atEnd = sync.OnceFunc(func() { close(drain) })
	}
	j.seen = map[int64]bool{}
	t := stream.New("sums")
	in := stream.KeyBy(stream.From(t, "in", numbers{upTo: j.upTo, atEnd: atEnd}), func(n int64) int64 { return n % keys })
	sums := stream.Process("sum", func() *summer { return new(summer) }, stream.OnKeyed(in, j.add)).Parallel(2)
	stream.ForEach(sums, "out", j.check).Isolate()
	options = append(options, askback.WithDrain(drain, 0), askback.WithSnapshotEvery(10*time.Millisecond))
	_, err := askback.Run(ctx, t, options...)
	return err
}

// first returns the lowest number that the sink has had; upTo if none.
func (j *damagedJob) first() int64 {
	first := j.upTo
	for n := range j.seen {
		first = min(first, n)
	}
	return first
}

// exact returns an error unless all sums are right, none from one number on is missing, and none before
// another one has come again.
func (j *damagedJob) exact(from, notBefore int64) error {
	for n := from; n < j.upTo; n++ {
		if !j.seen[n] {
			return fmt.Errorf("number %d is lost", n)
		}
	}
	if j.first() < notBefore {
		return fmt.Errorf("the job has gone back to number %d, and had come to %d", j.first(), notBefore)
	}
	return j.wrong
}
