package natstest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// ServeSlow is ServeThree with a far away server: s0, whose connections to the two others are delayed
// by a Link from its Delay on.
func ServeSlow(t testing.TB) (*Cluster, *Link) {
	t.Helper()
	c := &Cluster{t: t, members: threeMembers(t)}
	link := &Link{t: t}
	t.Cleanup(link.close)
	t.Cleanup(c.stopAll)
	var fronts []int
	for _, m := range c.members {
		m.Front = link.forward(m.Route)
		fronts = append(fronts, m.Front)
	}
	near := []int{fronts[0], c.members[1].Route, c.members[2].Route}
	c.members[0].Routes, c.members[1].Routes, c.members[2].Routes = fronts[1:], near, near
	for _, i := range []int{1, 2, 0} { // the near ones find each other without the link
		for end := time.Now().Add(startTimeout); i == 0 && c.Servers[1].NumRemotes() == 0; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				suite.OutOfTime(t, "the near servers do not find each other")
			}
		}
		c.launch(i)
	}
	Ready(t, c.Servers[:]...)
	return c, link
}

// A Link is a TCP proxy that delays what it forwards.
type Link struct {
	t     testing.TB
	delay atomic.Int64  // nanoseconds in each direction
	loss  atomic.Uint64 // in a million

	mu    sync.Mutex
	open  []interface{ Close() error }
	group sync.WaitGroup
}

// Delay delays what is sent from now on in each direction; and a part, as if it had been lost and sent once more, by a quarter
// of a second more.
func (l *Link) Delay(oneWay time.Duration, loss float64) {
	l.loss.Store(uint64(loss * 1e6))
	l.delay.Store(int64(oneWay))
}

// resendAfter is the time after which TCP sends again what was lost, about.
const resendAfter = 250 * time.Millisecond

// forward forwards connections to a port, and returns the port where it takes them.
func (l *Link) forward(port int) int {
	l.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.Do(l.t, err)
	l.keep(listener)
	l.group.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
			if err != nil {
				_ = in.Close()
				continue
			}
			l.keep(in)
			l.keep(out)
			l.group.Go(func() { l.pump(in, out) })
			l.group.Go(func() { l.pump(out, in) })
		}
	})
	return listener.Addr().(*net.TCPAddr).Port
}

func (l *Link) keep(c interface{ Close() error }) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = append(l.open, c)
}

func (l *Link) close() {
	l.mu.Lock()
	for _, c := range l.open {
		_ = c.Close()
	}
	l.mu.Unlock()
	l.group.Wait()
}

// pump forwards what one end sends, in order.
func (l *Link) pump(from, to net.Conn) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 4096) // when it is full, the sender waits
	l.group.Go(func() {
		for p := range pieces {
			time.Sleep(time.Until(p.due))
			if _, err := to.Write(p.data); err != nil {
				_ = from.Close()
			}
		}
		_ = to.Close()
	})
	defer close(pieces)
	buffer := make([]byte, 64<<10)
	for due := time.Now(); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		at := time.Now().Add(time.Duration(l.delay.Load()))
		if rand.Uint64N(1e6) < l.loss.Load() {
			at = at.Add(resendAfter)
		}
		if at.After(due) {
			due = at
		}
		pieces <- piece{append([]byte(nil), buffer[:n]...), due}
	}
}
