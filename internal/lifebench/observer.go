package lifebench

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
)

// patience is how long a job may deliver nothing while results are due.
const patience = 2 * time.Minute

// An observer stands for the broker before a job and the database behind it.
type observer struct {
	address string
	// ctx ends with the observer or at a wrong result, and its cause says why.
	ctx     context.Context
	fail    context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	more    *sync.Cond // has news when input is offered, and at the end
	in      input
	ledger  ledger
	writers map[string]writer // by name
}

// A writer is the connection that may commit under a name.
type writer struct {
	conn     net.Conn
	position string
}

func observe(ctx context.Context, keys int) (*observer, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	o := &observer{address: l.Addr().String(), in: newInput(keys), ledger: newLedger(keys), writers: map[string]writer{}}
	o.more = sync.NewCond(&o.mu)
	o.ctx, o.fail = context.WithCancelCause(ctx)
	o.running.Go(func() {
		<-o.ctx.Done()
		_ = l.Close()
		o.offer(func(*input) {})
	})
	o.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				o.fail(err)
				return
			}
			o.running.Go(func() { o.serve(conn) })
		}
	})
	return o, nil
}

func (o *observer) close() {
	o.fail(nil)
	o.running.Wait()
}

// serve ends at any error of the connection: a task has ended, and the next one connects anew.
func (o *observer) serve(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(o.ctx, func() { _ = conn.Close() })()
	r := bufio.NewReader(conn)
	switch kind, _ := r.ReadByte(); kind {
	case 'i':
		var at int64
		if binary.Read(r, binary.BigEndian, &at) == nil && at >= 0 {
			o.serveInput(conn, at)
		}
	case 'o':
		if name, err := readText(r, nil); err == nil {
			o.serveOutput(conn, r, string(name))
		}
	}
}

func (o *observer) serveInput(conn net.Conn, at int64) {
	for keys := make([]byte, 0, 64<<10); o.ctx.Err() == nil; keys = keys[:0] {
		o.mu.Lock()
		for o.in.offered <= at && o.ctx.Err() == nil {
			o.more.Wait()
		}
		in := o.in
		o.mu.Unlock()
		for ; at < in.offered && len(keys) < cap(keys); at++ {
			keys = binary.BigEndian.AppendUint32(keys, in.key(at))
		}
		if _, err := conn.Write(keys); err != nil {
			return
		}
	}
}

func (o *observer) serveOutput(conn net.Conn, r io.Reader, name string) {
	o.mu.Lock()
	claimed := writer{conn, o.writers[name].position}
	o.writers[name] = claimed
	o.mu.Unlock()
	var position, results []byte
	for answer := appendText(nil, claimed.position); ; answer = answer[:1] {
		_, err := conn.Write(answer)
		if err == nil {
			position, err = readText(r, position)
		}
		if err == nil {
			results, err = readText(r, results)
		}
		if err != nil || !o.commit(name, writer{conn, string(position)}, results) {
			return
		}
	}
}

// commit reports false if another connection has claimed the name.
func (o *observer) commit(name string, w writer, results []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.writers[name].conn != w.conn {
		return false
	}
	o.writers[name] = w
	if err := o.ledger.take(time.Now(), results); err != nil {
		o.fail(err)
	}
	return true
}

func (o *observer) offer(change func(*input)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.in)
	o.more.Broadcast()
}

// fill offers the first keys at once, and waits for their results.
func (o *observer) fill(keys int) error {
	o.offer(func(in *input) { in.offered = int64(keys) })
	return o.catchUp(0)
}

// pace offers random keys, each millisecond those that are due, until stop is called.
func (o *observer) pace(rate int) (stop func()) {
	ctx, cancel := context.WithCancel(o.ctx)
	var pacer sync.WaitGroup
	pacer.Go(func() {
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for began := time.Now(); ctx.Err() == nil; <-tick.C {
			o.offer(func(in *input) { in.offered = in.keys + int64(time.Since(began).Seconds()*float64(rate)) })
		}
	})
	return func() { cancel(); pacer.Wait() }
}

// sweep offers each key once more, so that all state shows in the output, and checks it.
func (o *observer) sweep(version uint8) error {
	o.offer(func(in *input) { in.sweep, in.offered = in.offered, in.offered+in.keys })
	if err := o.catchUp(0); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ledger.check(o.in, version)
}

// catchUp waits for the results of all that is offered now, and of so many further records.
func (o *observer) catchUp(further int64) error {
	o.mu.Lock()
	want := o.in.offered + further
	o.mu.Unlock()
	for had, since := int64(0), time.Now(); ; {
		o.mu.Lock()
		has := o.ledger.received
		o.mu.Unlock()
		switch {
		case has >= want:
			return context.Cause(o.ctx)
		case has > had:
			had, since = has, time.Now()
		case time.Since(since) > patience:
			return fmt.Errorf("%d results are missing, and none has come for %v", want-has, patience)
		}
		if err := o.sleep(5 * time.Millisecond); err != nil {
			return err
		}
	}
}

func (o *observer) sleep(d time.Duration) error {
	_ = retry.Sleep(o.ctx, d)
	return context.Cause(o.ctx)
}

func (o *observer) count(key int) uint32 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ledger.counts[key]
}

func (o *observer) gap(from, to time.Time) (time.Duration, time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ledger.gap(from, to)
}

func appendText(to []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint32(to, uint32(len(text))), text...)
}

// readText reuses the memory of into.
func readText(r io.Reader, into []byte) ([]byte, error) {
	const longest = 16 << 20
	var n uint32
	if err := binary.Read(r, binary.BigEndian, &n); err != nil {
		return nil, err
	}
	if n > longest {
		return nil, fmt.Errorf("a text of %d bytes: want at most %d", n, longest)
	}
	into = slices.Grow(into[:0], int(n))[:n]
	_, err := io.ReadFull(r, into)
	return into, err
}
