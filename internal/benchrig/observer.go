package benchrig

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

// Patience is how long a job may deliver nothing while results are due.
const Patience = 2 * time.Minute

// A Script is the input of a job and the judge of its output. The observer calls it under the lock of Do.
type Script interface {
	// Input returns how many records exist, and their keys. The function is called without the lock.
	Input() (offered int64, key func(record int64) uint32)
	// Take is given results as they arrive. An error fails the observer.
	Take(now time.Time, results []byte) error
	// Done returns how many records the results account for.
	Done() int64
}

// An Observer stands for the broker before a job and the database behind it.
type Observer struct {
	Address string
	// Ctx ends with the observer or at a wrong result, and its cause says why.
	Ctx     context.Context
	Fail    context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	more    *sync.Cond // has news when input is offered, and at the end
	script  Script
	writers map[string]writer // by name
}

// A writer is the connection that may commit under a name.
type writer struct {
	conn     net.Conn
	position string
}

// Observe starts an observer on loopback.
func Observe(ctx context.Context, script Script) (*Observer, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	o := &Observer{Address: l.Addr().String(), script: script, writers: map[string]writer{}}
	o.more = sync.NewCond(&o.mu)
	o.Ctx, o.Fail = context.WithCancelCause(ctx)
	o.running.Go(func() {
		<-o.Ctx.Done()
		_ = l.Close()
		o.Do(func() {})
	})
	o.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				o.Fail(err)
				return
			}
			o.running.Go(func() { o.serve(conn) })
		}
	})
	return o, nil
}

// Close ends the observer, and waits for its goroutines.
func (o *Observer) Close() {
	o.Fail(nil)
	o.running.Wait()
}

// serve ends at any error of the connection: a task has ended, and the next one connects anew.
func (o *Observer) serve(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(o.Ctx, func() { _ = conn.Close() })()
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

func (o *Observer) serveInput(conn net.Conn, at int64) {
	for keys := make([]byte, 0, 64<<10); o.Ctx.Err() == nil; keys = keys[:0] {
		o.mu.Lock()
		offered, key := o.script.Input()
		for ; offered <= at && o.Ctx.Err() == nil; offered, key = o.script.Input() {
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

func (o *Observer) serveOutput(conn net.Conn, r io.Reader, name string) {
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
func (o *Observer) commit(name string, w writer, results []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.writers[name].conn != w.conn {
		return false
	}
	o.writers[name] = w
	if err := o.script.Take(time.Now(), results); err != nil {
		o.Fail(err)
	}
	return true
}

// Do calls a function that reads or changes the script, and serves the input that it has added.
func (o *Observer) Do(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	o.more.Broadcast()
}

// Pace calls offer within Do each millisecond, with the number of records due so far, until stop is called.
func (o *Observer) Pace(rate int, offer func(due int64)) (stop func()) {
	ctx, cancel := context.WithCancel(o.Ctx)
	began := time.Now()
	var pacer sync.WaitGroup
	pacer.Go(func() {
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for ; ctx.Err() == nil; <-tick.C {
			o.Do(func() { offer(int64(time.Since(began).Seconds() * float64(rate))) })
		}
	})
	return func() { cancel(); pacer.Wait() }
}

// CatchUp waits for the results of all that is offered now, and of so many further records.
func (o *Observer) CatchUp(further int64) error {
	o.mu.Lock()
	want, _ := o.script.Input()
	want += further
	o.mu.Unlock()
	for had, since := int64(0), time.Now(); ; {
		o.mu.Lock()
		has := o.script.Done()
		o.mu.Unlock()
		switch {
		case has >= want:
			return context.Cause(o.Ctx)
		case has > had:
			had, since = has, time.Now()
		case time.Since(since) > Patience:
			return fmt.Errorf("the results of %d records are missing, and none has come for %v", want-has, Patience)
		}
		if err := o.Sleep(5 * time.Millisecond); err != nil {
			return err
		}
	}
}

// Sleep waits, and returns why the observer has ended, if it has.
func (o *Observer) Sleep(d time.Duration) error {
	_ = retry.Sleep(o.Ctx, d)
	return context.Cause(o.Ctx)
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
