package bundlechan

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport/memchan"
	"github.com/askback/askback/msgid"
)

func task(operator string, i int) msgid.Alias { return msgid.Alias{Operator: operator, Index: i} }

func tasks(operator string) (all []msgid.Alias) {
	for i := range 10 {
		all = append(all, task(operator, i))
	}
	return all
}

// A scene has the tasks of a in one worker and those of b in another, which have heard of each other.
type scene struct {
	*testing.T
	singles, bundles *memchan.Transport
	a, b             *Transport
	ends             map[msgid.Alias]channel.Endpoint
	alone            bool
	processes        int

	mu  sync.Mutex
	got []string
}

func play(t *testing.T, test func(*scene)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := memchan.Config{MaxPayload: 1 << 17}
		s := &scene{T: t, singles: memchan.New(cfg), bundles: memchan.New(cfg), ends: map[msgid.Alias]channel.Endpoint{}}
		s.a, s.b = s.worker(tasks("a"), tasks("b")), s.worker(tasks("b"), tasks("a"))
		s.greet()
		test(s)
	})
}

func (s *scene) worker(own []msgid.Alias, others ...[]msgid.Alias) *Transport {
	s.processes++
	w := New(Config{Network: s.singles.Between(s.processes), Gate: s.bundles.Between(s.processes).Join, Alone: func(_, _ msgid.Alias) bool { return s.alone }})
	w.Place(append(others, own), own)
	for _, self := range own {
		var err error
		s.ends[self], err = w.Join(self, func(m channel.Message) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.got = append(s.got, fmt.Sprint(m.Kind, m.From, self, string(m.Payload)))
		})
		s.check(err)
	}
	return w
}

func (s *scene) check(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

// send returns the message as it is to arrive.
func (s *scene) send(kind channel.Kind, from, to msgid.Alias, text string) string {
	s.check(s.ends[from].Send(kind, to, []byte(text)))
	return fmt.Sprint(kind, from, to, text)
}

func (s *scene) hello() string { return s.send(channel.Data, task("a", 1), task("b", 1), "hello") }

func (s *scene) greet() {
	s.Helper()
	s.arrive(2, 2, s.hello(), s.send(channel.Control, task("b", 1), task("a", 1), "hello"))
}

// arrive checks how many messages are on each way to a receiver after a millisecond, and what the tasks get of them.
func (s *scene) arrive(singles, bundles int, want ...string) {
	s.Helper()
	time.Sleep(spacing)
	synctest.Wait()
	if s.singles.Pending() != singles || s.bundles.Pending() != bundles {
		s.Errorf("%d single messages and %d bundles, want %d and %d", s.singles.Pending(), s.bundles.Pending(), singles, bundles)
	}
	s.got = nil
	s.bundles.Drain()
	synctest.Wait()
	s.bundles.Drain() // the greetings in return
	s.singles.Drain()
	if !slices.Equal(s.got, want) {
		s.Errorf("got %.40q, want %.40q", s.got, want)
	}
}

func TestHundredChannels(t *testing.T) {
	play(t, func(s *scene) {
		for _, kind := range []channel.Kind{channel.Data, channel.Control} {
			var want []string
			for i := range 300 {
				want = append(want, s.send(kind, task("a", i%10), task("b", i/10%10), fmt.Sprint(i)))
			}
			s.arrive(0, 2, want...) // the first does not wait
		}
	})
}

func TestSizes(t *testing.T) {
	play(t, func(s *scene) {
		var want []string
		for _, size := range []int{0, full / 2, full / 2, full + 1, 1, s.a.MaxPayload()} {
			want = append(want, s.send(channel.Data, task("a", 1), task("b", 1), strings.Repeat("x", size)))
		}
		s.arrive(1, 5, want...)
	})
}

func TestAlone(t *testing.T) {
	play(t, func(s *scene) {
		s.arrive(1, 0, s.send(channel.Replay, task("a", 1), task("b", 1), "again"))
		s.alone = true
		s.arrive(1, 0, s.hello())
	})
}

func TestLease(t *testing.T) {
	play(t, func(s *scene) {
		for range 10 { // b has nothing to say, but renews it
			time.Sleep(renewal)
			s.arrive(0, 1, s.hello())
		}
		time.Sleep(lease)
		s.arrive(0, 0)
		s.greet()
		s.b.Place(nil, nil)
		s.arrive(0, 2, s.hello()) // it crosses the news
		s.arrive(1, 0, s.hello())
	})
}

func TestPlacementsDiffer(t *testing.T) {
	play(t, func(s *scene) {
		workers := [][]msgid.Alias{tasks("a"), tasks("b")[:5], tasks("b")[5:]}
		s.b.Place(workers, tasks("b")[:5])
		ack := func() string { return s.send(channel.Control, task("b", 1), task("a", 1), "ack") }
		s.arrive(1, 1, ack())
		time.Sleep(3 * lease)
		s.greet()
		s.arrive(1, 0, s.hello())
		s.a.Place(workers, tasks("a"))
		s.arrive(1, 0, s.hello()) // the gate opens
		time.Sleep(3 * lease)
		s.greet()
		s.arrive(0, 1, s.hello())
	})
}

// A worker that connects anew has no placement for a moment, and then the same one.
func TestPlacementReturns(t *testing.T) {
	play(t, func(s *scene) {
		s.b.Place(nil, nil)
		s.b.Place([][]msgid.Alias{tasks("a"), tasks("b")}, tasks("b"))
		s.arrive(1, 1, s.send(channel.Control, task("b", 1), task("a", 1), "the gate opens"))
		time.Sleep(lease) // the earlier gate has as long again
		s.greet()
		s.arrive(0, 1, s.hello())
	})
}

func TestFirstTaskLeaves(t *testing.T) {
	play(t, func(s *scene) {
		s.check(s.ends[task("b", 0)].Leave())
		s.send(channel.Data, task("a", 1), task("b", 0), "lost")
		s.arrive(0, 2, s.hello())
	})
}

// A successor that the placement does not know gets its messages once it has spoken.
func TestRival(t *testing.T) {
	play(t, func(s *scene) {
		s.worker(tasks("a")[2:3])
		s.send(channel.Data, task("a", 1), task("a", 2), "missed")
		s.arrive(0, 0)
		s.arrive(1, 0, s.send(channel.Control, task("a", 2), task("a", 1), "hello"))
		s.arrive(1, 0, s.send(channel.Data, task("a", 1), task("a", 2), "mark"))
	})
}

func TestForgedAndDamaged(t *testing.T) {
	play(t, func(s *scene) {
		p := s.a.placed.Load()
		for _, bad := range [][]byte{{12, 11, 0}, {1, 20, 0}, {20, 11, 0}, {1, 11, 2, 'x'}, {1, 11}, {0xff}} {
			good := append(binary.BigEndian.AppendUint64(nil, p.sum), 1, 11, 1, 'x')
			p.post(channel.Data, p.workers[1], append(good, bad...))
			s.arrive(0, 1, fmt.Sprint(channel.Data, task("a", 1), task("b", 1), "x"))
		}
		other, err := s.a.cfg.Gate(task("a", 2), func(channel.Message) {})
		s.check(err)
		s.check(other.Send(channel.Data, task("b", 0), append(binary.BigEndian.AppendUint64(nil, p.sum), 1, 11, 0)))
		s.arrive(0, 1)
	})
}
