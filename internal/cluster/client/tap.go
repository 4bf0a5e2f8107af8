package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/pieces"
	"github.com/askback/askback/tuple"
)

// A TapQuery selects tuples that pass between operators.
type TapQuery struct {
	Topology string
	Route    Route
	Every    uint64 // only tuples whose sequence number is a multiple of it; 0: all
	Count    int    // end after that many tuples; 0: when the context ends

	// OnListening is called when the tap has begun, with the instance that it listens to. It may be nil.
	OnListening func(cluster.Instance)
	// OnPartial is called when a worker cannot be asked for the tuples that stay in its memory or leave in bundles, perhaps on another goroutine. The tap goes on,
	// and asks again. It may be nil.
	OnPartial func(error)
}

// A TapResult counts the tuples that a tap has not shown.
type TapResult struct {
	Skipped uint64 // tuples that came faster than they could be printed
	Dropped uint64 // frames that came faster than they could be read
	Damaged uint64 // messages that were not frames of this topology's plan
}

// tapQueue is how many lines may wait to be printed. Tuples that arrive while it is full are skipped, so that the connection
// is always read at full speed: a slow reader would make the servers delay the sender.
const tapQueue = 1024

// Tap calls f for each tuple that the query selects, as a line of JSON: {"id":"split.0>count.1#42","fields":{…}}. Meanwhile
// workers publish the route's frames that would stay in their memory.
// Tuples that are resent to a restored task travel elsewhere, and do not appear. Tap returns when
// Count is reached, the context ends (with a nil error), or f returns an error.
func (c *Client) Tap(ctx context.Context, q TapQuery, f func(line []byte) error) (TapResult, error) {
	d, err := c.Describe(ctx, q.Topology)
	if err != nil {
		return TapResult{}, err
	}
	t, err := newTap(q, &d.Record)
	if err != nil {
		return TapResult{}, err
	}
	subject := q.Route.subject(c.subjects, d.Record.Instance)
	sub, err := c.nc.Subscribe(subject, t.take)
	if err != nil {
		return TapResult{}, fmt.Errorf("subscribe to %s: %w", subject, err)
	}
	defer func() { _ = sub.Unsubscribe() }()
	if err := c.nc.FlushTimeout(c.opt.Timeout); err != nil {
		return TapResult{}, fmt.Errorf("subscribe to %s: %w", subject, err)
	}
	if err := c.nc.LastError(); errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), subject) { // it comes before the answer to the flush
		return TapResult{}, denied("tap", cluster.Operate, err)
	}
	m := &mirror{client: c, query: &q}
	m.report(ctx, m.request(ctx, d))
	if q.OnListening != nil {
		q.OnListening(d.Record.Instance)
	}
	stop := routine.Start(ctx, m.renew)
	err = c.tapped(ctx, t, q.Count, f)
	stop()
	dropped, _ := sub.Dropped()
	return TapResult{Skipped: t.skipped.Load(), Dropped: uint64(dropped) + t.unjoined.Load(), Damaged: t.damaged.Load()}, err
}

// tapped passes lines on until there is an end.
func (c *Client) tapped(ctx context.Context, t *tap, count int, f func(line []byte) error) error {
	for n := 0; count == 0 || n < count; n++ {
		select {
		case line := <-t.lines:
			if err := f(line); err != nil {
				return err
			}
		case err := <-c.denied:
			return denied("tap", cluster.Operate, err)
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// A tap decodes frames. The subscription's goroutine owns all but the channel and the counters.
type tap struct {
	route   Route
	every   uint64
	edges   []*cluster.Edge // all between the route's operators, since any may carry its stream
	sources int
	plan    uint64
	streams []tuple.Stream // of the source
	cursor  tuple.Cursor
	lines   chan []byte
	skipped atomic.Uint64 // tuples that came while the queue was full
	damaged atomic.Uint64 // frames that could not be read

	joiner   pieces.Joiner
	unjoined atomic.Uint64 // frames of which a piece was missing
}

func newTap(q TapQuery, r *cluster.Record) (*tap, error) {
	t := &tap{route: q.Route, every: max(q.Every, 1), plan: r.Spec.Plan, lines: make(chan []byte, tapQueue)}
	if _, err := q.Route.edge(&r.Spec); err != nil {
		return nil, err
	}
	if err := r.Instance.Check(); err != nil {
		return nil, err
	}
	for i := range r.Spec.Edges {
		if e := &r.Spec.Edges[i]; e.From == q.Route.from && e.To == q.Route.to {
			t.edges = append(t.edges, e)
		}
	}
	from := r.Spec.Operator(q.Route.from)
	t.sources = from.Parallel
	for _, s := range from.Streams {
		stream := tuple.Stream{Name: s.Name}
		if len(s.Fields) > 0 {
			var err error
			if stream.Fields, err = tuple.NewFields(s.Fields...); err != nil {
				return nil, err
			}
		}
		t.streams = append(t.streams, stream)
	}
	return t, nil
}

// origin returns where a frame comes from, if that is between the tasks of the route.
func (t *tap) origin(f *channel.Frame) (o tuple.Origin, ok bool) {
	for _, e := range t.edges {
		c, ok := t.route.channel(e, t.sources, f.Channel)
		if !ok {
			continue
		}
		o = tuple.Origin{Channel: &c, First: f.First, Streams: t.streams}
		for _, s := range t.streams {
			if s.Name == e.Stream {
				o.Fields = s.Fields
			}
		}
		return o, true
	}
	return o, false
}

// take reads one frame. It never blocks.
func (t *tap) take(m *nats.Msg) {
	if natscluster.FromStream(m) || channel.IsSignal(m.Data) {
		return // no task has sent it, or it carries no tuples
	}
	raw := m.Data
	if pieces.Is(raw) {
		p := pieces.Decode(raw)
		if p.Kind != pieces.Data {
			return
		}
		if raw = t.joiner.Add("", p); raw == nil { // one bound for all senders
			if p.Offset+uint32(len(p.Data)) == p.Length {
				t.unjoined.Add(1)
			}
			return
		}
	}
	f, err := channel.Decode(raw)
	if err != nil || f.Plan != t.plan {
		t.damaged.Add(1)
		return
	}
	origin, ok := t.origin(&f)
	if !ok {
		return
	}
	first, last := uint64(f.First), uint64(f.Last())
	if last/t.every == (first-1)/t.every {
		return // none of the sample is in it
	}
	t.cursor.Reset(f.Payload(), origin)
	for {
		item, err := t.cursor.Next()
		if err != nil {
			t.damaged.Add(1)
			return
		}
		if item == tuple.None {
			return
		}
		if item != tuple.Data || uint64(t.cursor.Seq())%t.every != 0 || t.cursor.Tuple().Stream() != t.route.stream {
			continue
		}
		if len(t.lines) == cap(t.lines) { // checked before it is encoded: there is no other sender
			t.skipped.Add(1)
			continue
		}
		line, err := encodeTuple(t.cursor.Tuple())
		if err != nil {
			t.damaged.Add(1)
			continue
		}
		t.lines <- line
	}
}

// encodeTuple writes a tuple as a line of JSON, its fields in their order.
func encodeTuple(tp tuple.Tuple) (_ []byte, err error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	put := func(before string, v any) {
		b.WriteString(before)
		if err = cmp.Or(err, e.Encode(v)); err == nil {
			b.Truncate(b.Len() - 1) // the line feed
		}
	}
	put(`{"id":`, tp.ID().String())
	b.WriteString(`,"fields":{`)
	names := tp.Fields().Names()
	for i := range tp.Len() {
		if i > 0 {
			b.WriteByte(',')
		}
		name := "#" + strconv.Itoa(i)
		if i < len(names) {
			name = names[i]
		}
		v := tp.Any(i)
		if err := tp.Err(); err != nil { // a msgpack extension without a form in JSON
			v = nil
		}
		put("", name)
		put(":", v)
	}
	b.WriteString("}}\n")
	return b.Bytes(), err
}
