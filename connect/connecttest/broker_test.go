package connecttest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/stream"
)

// A bug is planted in the connectors of a broker.
type bug int

const (
	none bug = iota
	ignoresPosition
	skipsOne
	resetsSilently
	endsSilently
	swapsRecords
	outageIsEnd
	outageIsFailure
	outageIsBadRecord
	hidesOutage
	skipsBadRecord
	showsSecret
	leaksGoroutine
	recordsFirst
	positionFirst
	noFencing
	dropsSums
	keepsPosition
)

// A broker is an outside in memory.
type broker struct {
	mu         sync.Mutex
	down       bool
	partitions [connecttest.Partitions][]string
	served     [connecttest.Partitions]int // how far each was read
	output     []string
	positions  map[string]string
	claims     map[string]int
	closed     chan struct{}
}

var brokers sync.Map // by address

var inMemory = map[string]string{"process_kills": "another process cannot reach the broker"}

func newBroker(t *testing.T, planted bug) connecttest.Outside {
	b := &broker{positions: map[string]string{}, claims: map[string]int{}, closed: make(chan struct{})}
	address := fmt.Sprintf("%p", b)
	brokers.Store(address, b)
	t.Cleanup(func() { brokers.Delete(address); close(b.closed) })
	locked := func(f func()) func() { return func() { b.mu.Lock(); defer b.mu.Unlock(); f() } }
	add := func(p int, records []string) {
		locked(func() { b.partitions[p] = append(b.partitions[p], records...) })()
	}
	return connecttest.Outside{
		Address:   address,
		Append:    add,
		AppendBad: func(p int) { add(p, []string{"?"}) },
		Read:      func() (all []string) { locked(func() { all = slices.Clone(b.output) })(); return all },
		Down:      locked(func() { b.down = true }),
		Up:        locked(func() { b.down = false }),
		BadLogin:  func() (string, string) { return address + " open-sesame", "open-sesame" },
		Damage: map[string]func(){"cut": locked(func() {
			for p, records := range b.partitions {
				b.partitions[p] = records[:min(len(records), 1)]
			}
			if b.output = nil; planted != keepsPosition {
				clear(b.positions)
			}
		}), "positions_removed": locked(func() { clear(b.positions) })},
	}
}

// A client is a task's Input and Output.
type client struct {
	*broker
	planted  bug
	password string
	live     bool
	task     string
	claim    int
}

func dial(address string, planted bug, live bool, task bolt.Task) *client {
	address, password, _ := strings.Cut(address, " ")
	b, _ := brokers.Load(address)
	return &client{broker: b.(*broker), planted: planted, password: password, live: live, task: task.Alias.String()}
}

var errDown = errors.New("the broker is down")

// call runs f at the broker.
func (c *client) call(f func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.password != "" && c.planted == showsSecret:
		return bolt.Permanent(fmt.Errorf("password %s is refused", c.password))
	case c.password != "":
		return bolt.Permanent(errors.New("the password is refused"))
	case c.down && c.planted == outageIsFailure:
		return errDown
	case c.down:
		return bolt.Outage(errDown)
	}
	return f()
}

func source(planted bug, live bool) connecttest.Source[string] {
	return connecttest.Source[string]{
		New: func(t *testing.T) connecttest.Outside { return newBroker(t, planted) },
		Open: func(_ *testing.T, address string) stream.Source[string] {
			return connect.NewSource(func(task bolt.Task) (connect.Input[string, connect.Offset], error) {
				return dial(address, planted, live, task), nil
			})
		},
		Text: func(v string) string { return v },
		Live: live,
		Skip: inMemory,
	}
}

func (c *client) List(context.Context, connect.Known[connect.Offset]) (l connect.Listing[connect.Offset], _ error) {
	for p := range connecttest.Partitions {
		l.Partitions = append(l.Partitions, connect.Partition[connect.Offset]{Name: strconv.Itoa(p)})
	}
	l.Final = true
	return l, nil
}

func (c *client) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[string, connect.Offset], error) {
	p, err := strconv.Atoi(name)
	r := &reader{c, p, int(at), at}
	switch {
	case c.planted == ignoresPosition:
		r.next = 0
	case c.planted == skipsOne && at > 0:
		r.next++
	case c.planted == leaksGoroutine:
		go func() { <-c.closed }()
	}
	return r, err
}

// A reader counts its offsets itself, so that the runtime does not notice where it really is.
type reader struct {
	*client
	partition, next int
	at              connect.Offset
}

func (r *reader) Read(_ context.Context, into *connect.Batch[string, connect.Offset]) error {
	err := r.call(func() error { return r.read(into) })
	if errors.Is(err, errDown) {
		switch r.planted {
		case outageIsEnd:
			return r.reread(into)
		case hidesOutage:
			return nil
		case outageIsBadRecord:
			r.at++
			into.Reject("somewhere", nil, errDown, r.at)
			return nil
		}
	}
	return err
}

// reread ends the partition where it was read to. The runtime would notice an end before that.
func (r *reader) reread(into *connect.Batch[string, connect.Offset]) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, text := range r.partitions[r.partition][r.next:r.served[r.partition]] {
		r.next++
		r.at++
		into.Add(text, r.at)
	}
	return io.EOF
}

func (r *reader) read(into *connect.Batch[string, connect.Offset]) error {
	all := r.partitions[r.partition]
	if r.next > len(all) || len(all) == 1 && !r.live {
		switch r.planted {
		case resetsSilently:
			r.next = 0
		case endsSilently:
			return io.EOF
		default:
			return bolt.Permanent(errors.New("records are gone"))
		}
	}
	page := slices.Clone(all[r.next:min(r.next+50, len(all))])
	if r.planted == swapsRecords {
		slices.Reverse(page)
	}
	for _, text := range page {
		r.next++
		switch r.at++; {
		case text != "?":
			into.Add(text, r.at)
		case r.planted == skipsBadRecord:
			into.Skip(r.at)
		default:
			into.Reject(fmt.Sprint(r.partition, ":", r.next), []byte(text), errors.New("it is no record"), r.at)
		}
	}
	r.served[r.partition] = max(r.served[r.partition], r.next)
	if r.next == len(all) && !r.live {
		return io.EOF
	}
	return nil
}

func sink(planted bug, atLeastOnce bool) connecttest.Sink[string] {
	return connecttest.Sink[string]{
		New: func(t *testing.T) connecttest.Outside {
			o := newBroker(t, planted)
			if atLeastOnce {
				o.Damage = nil // it keeps no position
			}
			return o
		},
		Open: func(_ *testing.T, address string) stream.Sink[string] {
			return connect.NewSink(func(task bolt.Task) (connect.Output[string, string], error) {
				return dial(address, planted, false, task), nil
			}, connect.SinkOptions{AtLeastOnce: atLeastOnce})
		},
		Value:       func(record string) string { return record },
		Bad:         func() string { return "?" },
		Ordered:     true,
		AtLeastOnce: atLeastOnce,
		Skip:        inMemory,
	}
}

func (c *client) Claim(context.Context) (position string, err error) {
	err = c.call(func() error {
		if c.claims[c.task]++; c.planted != ignoresPosition {
			position = c.positions[c.task]
		}
		c.claim = c.claims[c.task]
		return nil
	})
	return position, err
}

func (c *client) Encode(_ context.Context, v string) (string, error) {
	if c.planted == outageIsBadRecord && c.call(func() error { return nil }) != nil {
		return "", errDown
	}
	return v, nil
}

func (c *client) Commit(ctx context.Context, records []string, position string) error {
	if slices.Contains(records, "?") {
		return bolt.Permanent(errors.New("it is no record"))
	}
	transaction := func(records []string, position string) error {
		err := c.call(func() error {
			if c.claim != c.claims[c.task] && c.planted != noFencing {
				return bolt.Outage(errors.New("fenced"))
			}
			if c.output = append(c.output, records...); position != "" {
				c.positions[c.task] = position
			}
			return nil
		})
		if c.planted == hidesOutage {
			return nil
		}
		return err
	}
	then := func(err error, second func() error) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(30 * time.Millisecond): // the way to the broker
			return errors.Join(err, second())
		}
	}
	switch c.planted {
	case recordsFirst:
		return then(transaction(records, ""), func() error { return transaction(nil, position) })
	case positionFirst:
		return then(transaction(nil, position), func() error { return transaction(records, "") })
	case dropsSums:
		position = strings.Replace(position, `"sums"`, `"unknown"`, 1)
	case swapsRecords:
		slices.Reverse(records)
	}
	return transaction(records, position)
}
