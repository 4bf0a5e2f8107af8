package lifebench

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// Names in the job.
const (
	jobName   = "life"
	keyedStep = "count"
)

// The versions that results carry. After the upgrade the keyed step writes 2, and the added step adds 1.
const (
	firstVersion    = 1
	upgradedVersion = 3
)

type result struct{ Key, Count, Version int64 }

// Job returns the topology that counts the keys of the observer at an address. Life.java is Flink's.
func Job(address string, upgraded bool) topology.Topology {
	t := stream.New(jobName)
	keys := stream.From(t, "keys", connect.NewSource(func(bolt.Task) (connect.Input[int64, connect.Offset], error) { return source(address), nil }))
	count := (*counter).first
	if upgraded {
		count = (*counter).second
	}
	keyed := stream.KeyBy(keys, func(key int64) int64 { return key })
	results := stream.Process(keyedStep, func() *counter { return new(counter) }, stream.OnKeyed(keyed, count)).Parallel(2)
	if upgraded {
		results = stream.Map(results, "mark", func(r result) result { r.Version++; return r })
	}
	stream.To(results.Global(), "results", connect.NewSink(func(task bolt.Task) (connect.Output[result, result], error) {
		return &sink{address: address, name: task.Topology + " " + task.Alias.String()}, nil
	}, connect.SinkOptions{}))
	return t
}

type counter struct{ counts *stream.State[int64, int64] }

// Open opens the state.
func (c *counter) Open(ctx *stream.Context) (err error) {
	c.counts, err = stream.OpenState[int64, int64](ctx, "counts")
	return err
}

func (c *counter) first(_ *stream.Context, key int64, out func(result)) error {
	n := c.counts.At(key)
	*n++
	out(result{key, *n, firstVersion})
	return nil
}

func (c *counter) second(_ *stream.Context, key int64, out func(result)) error {
	n := c.counts.At(key)
	*n++
	out(result{key, *n, upgradedVersion - 1})
	return nil
}

// A link is a connection to the observer.
type link struct {
	conn net.Conn
	in   *bufio.Reader
}

func (l *link) dial(ctx context.Context, address string, hello []byte) (err error) {
	if l.conn, err = new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
		l.in = bufio.NewReaderSize(l.conn, 64<<10)
		_, err = l.conn.Write(hello)
	}
	return bolt.Outage(err)
}

// within makes a call that blocks on the connection, and ends it when ctx does.
func (l *link) within(ctx context.Context, call func() error) error {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	err := call()
	if err == io.EOF { // which would end a partition
		err = io.ErrUnexpectedEOF
	}
	return bolt.Outage(err)
}

// Close implements io.Closer.
func (l *link) Close() error {
	if l.conn != nil {
		_ = l.conn.Close() // within may have closed it
	}
	return nil
}

// A source is the observer's address.
type source string

// List implements connect.Input.
func (source) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Partitions: []connect.Partition[connect.Offset]{{Name: "keys"}}}, nil
}

// Open implements connect.Input.
func (s source) Open(ctx context.Context, _ string, at connect.Offset) (connect.Reader[int64, connect.Offset], error) {
	r := &reader{at: at}
	if err := r.dial(ctx, string(s), binary.BigEndian.AppendUint64([]byte{'i'}, uint64(at))); err != nil {
		_ = r.Close()
		return nil, err
	}
	return r, nil
}

type reader struct {
	link
	at connect.Offset
}

// Read implements connect.Reader.
func (r *reader) Read(_ context.Context, into *connect.Batch[int64, connect.Offset]) error {
	room, _ := into.Room()
	keys, _ := r.in.Peek(min(room, r.in.Buffered()/keySize) * keySize) // they are in the buffer
	for i := 0; i < len(keys); i += keySize {
		r.at++
		into.Add(int64(binary.BigEndian.Uint32(keys[i:])), r.at)
	}
	_, err := r.in.Discard(len(keys))
	return err
}

// Wait implements connect.Waiter.
func (r *reader) Wait(ctx context.Context) error {
	return r.within(ctx, func() error {
		_, err := r.in.Peek(keySize)
		return err
	})
}

type sink struct {
	link
	address, name string
	message       []byte
}

// Claim implements connect.Output.
func (s *sink) Claim(ctx context.Context) (string, error) {
	if err := s.dial(ctx, s.address, appendText([]byte{'o'}, s.name)); err != nil {
		return "", err
	}
	var position []byte
	err := s.within(ctx, func() (err error) {
		position, err = readText(s.in, nil)
		return err
	})
	return string(position), err
}

// Encode implements connect.Output.
func (*sink) Encode(_ context.Context, r result) (result, error) { return r, nil }

// Commit implements connect.Output.
func (s *sink) Commit(ctx context.Context, results []result, position string) error {
	put := binary.BigEndian.AppendUint32
	s.message = put(appendText(s.message[:0], position), uint32(len(results)*resultSize))
	for _, r := range results {
		s.message = put(put(put(s.message, uint32(r.Key)), uint32(r.Count)), uint32(r.Version))
	}
	return s.within(ctx, func() error {
		_, err := s.conn.Write(s.message)
		if err == nil {
			_, err = s.in.ReadByte()
		}
		return err
	})
}
