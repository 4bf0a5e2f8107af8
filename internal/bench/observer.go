package bench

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
)

// An oracle is the input of a job and the judge of its output. The observer
// calls it under the lock of do.
type oracle interface {
	// input returns how many records exist, and their keys. The function is called without the lock.
	input() (offered int64, key func(record int64) uint32)
	// take is given results as they arrive. An error fails the trial.
	take(now time.Time, results []byte) error
	// answered returns how many records the results account for.
	answered() int64
}

// An observer stands for the broker before a job and the database behind it.
type observer struct {
	*trial
	address string

	mu      sync.Mutex
	more    *sync.Cond // has news when input is offered, and at the end
	oracle  oracle
	writers map[string]writer // by name
}

// A writer is the connection that may commit under a name.
type writer struct {
	conn     net.Conn
	position string
}

// observe starts an observer on loopback, which ends with the trial.
func (t *trial) observe(oracle oracle) *observer {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	t.expect(err == nil, "start the observer: %v", err)
	o := &observer{trial: t, address: l.Addr().String(), oracle: oracle, writers: map[string]writer{}}
	o.more = sync.NewCond(&o.mu)
	t.running.Go(func() {
		<-t.ctx.Done()
		_ = l.Close()
		o.do(func() {})
	})
	t.running.Go(func() {
		for {
			conn, err := l.Accept()
			t.expect(err == nil, "the observer: %v", err)
			t.running.Go(func() { o.serve(conn) })
		}
	})
	return o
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
		offered, key := o.oracle.input()
		for ; offered <= at && o.ctx.Err() == nil; offered, key = o.oracle.input() {
			o.more.Wait()
		}
		o.mu.Unlock()
		for ; at < offered && len(keys) < cap(keys); at++ {
			keys = binary.BigEndian.AppendUint32(keys, key(at))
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
	o.check(o.oracle.take(time.Now(), results))
	return true
}

// do calls a function that reads or changes the oracle, and serves the input that it has added.
func (o *observer) do(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	o.more.Broadcast()
}

// pace calls offer within do each millisecond, with the number of records due so far, until stop is called.
func (o *observer) pace(rate int, offer func(due int64)) (stop func()) {
	ctx, cancel := context.WithCancel(o.ctx)
	began := time.Now()
	var pacer sync.WaitGroup
	pacer.Go(func() {
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for ; ctx.Err() == nil; <-tick.C {
			o.do(func() { offer(int64(time.Since(began).Seconds() * float64(rate))) })
		}
	})
	return func() { cancel(); pacer.Wait() }
}

// backlog returns how many records are offered, and how many of them have their results.
func (o *observer) backlog() (offered, done int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	offered, _ = o.oracle.input()
	return offered, o.oracle.answered()
}

// catchUp waits for the results of all that is offered now, and of so many further records.
func (o *observer) catchUp(further int64) {
	want, has := o.backlog()
	for want += further; has < want; {
		had := has
		o.poll(fmt.Sprintf("the results of %d records", want-has), 5*time.Millisecond, patience, func() bool {
			_, has = o.backlog()
			return has > had
		})
	}
	o.check(nil)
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
