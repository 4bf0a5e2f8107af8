package natstest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// ServeSlow is ServeThree with a far away server: s0, whose connections to the two others are delayed
// by a Link from its Delay on.
func ServeSlow(t testing.TB) (*Cluster, *Link) {
	t.Helper()
	c := &Cluster{t: t, members: threeMembers(t)}
	link := new(Link)
	var fronts []int
	for _, m := range c.members {
		m.Front = listen(t, func(in net.Conn) { link.forward(in, m.Route) })
		fronts = append(fronts, m.Front)
	}
	near := []int{fronts[0], c.members[1].Route, c.members[2].Route}
	c.members[0].Routes, c.members[1].Routes, c.members[2].Routes = fronts[1:], near, near
	t.Cleanup(c.stopAll)
	c.launch(1) // the near ones find each other without the link
	c.launch(2)
	await(t, "the near servers do not find each other", func() bool { return c.Servers[1].NumRemotes() > 0 })
	c.launch(0)
	Ready(t, c.Servers[:]...)
	return c, link
}

// A Link is a TCP proxy that delays what it forwards.
type Link struct {
	delay atomic.Int64  // nanoseconds in each direction
	loss  atomic.Uint64 // in a million
}

// Delay delays what is sent from now on in each direction; and a part, as if it had been lost and sent once more, by a quarter
// of a second more.
func (l *Link) Delay(oneWay time.Duration, loss float64) {
	l.loss.Store(uint64(loss * 1e6))
	l.delay.Store(int64(oneWay))
}

// resendAfter is the time after which TCP sends again what was lost, about.
const resendAfter = 250 * time.Millisecond

// forward joins a connection to a port, until either end closes.
func (l *Link) forward(in net.Conn, port int) {
	out, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return
	}
	var group sync.WaitGroup
	group.Go(func() { l.pump(&group, in, out) })
	group.Go(func() { l.pump(&group, out, in) })
	group.Wait()
}

// pump forwards what one end sends, in order.
func (l *Link) pump(group *sync.WaitGroup, from, to net.Conn) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 4096) // when it is full, the sender waits
	group.Go(func() {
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
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		at := time.Now().Add(time.Duration(l.delay.Load()))
		if rand.Uint64N(1e6) < l.loss.Load() {
			at = at.Add(resendAfter)
		}
		pieces <- piece{append([]byte(nil), buffer[:n]...), at}
	}
}
