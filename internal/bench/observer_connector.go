package bench

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
)

const keySize = 4

// A triple is a result as a job gives it to the observer.
type triple [3]uint32

// tripleSize is the bytes of a triple on the wire.
const tripleSize = 12

// fromObserver reads the keys of the observer at an address.
func fromObserver(address string) stream.Source[int64] {
	return connect.NewSource(func(bolt.Task) (connect.Input[int64, connect.Offset], error) { return source(address), nil })
}

// toObserver commits results to the observer at an address. The interval is that of connect.SinkOptions.
func toObserver[T any](address string, interval time.Duration, encode func(T) triple) stream.Sink[T] {
	return connect.NewSink(func(task bolt.Task) (connect.Output[T, triple], error) {
		return &sink[T]{address: address, name: task.Topology + " " + task.Alias.String(), encode: encode}, nil
	}, connect.SinkOptions{Interval: interval})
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

type sink[T any] struct {
	link
	address, name string
	message       []byte
	encode        func(T) triple
}

// Claim implements connect.Output.
func (s *sink[T]) Claim(ctx context.Context) (string, error) {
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
func (s *sink[T]) Encode(_ context.Context, v T) (triple, error) { return s.encode(v), nil }

// Commit implements connect.Output.
func (s *sink[T]) Commit(ctx context.Context, results []triple, position string) error {
	put := binary.BigEndian.AppendUint32
	s.message = put(appendText(s.message[:0], position), uint32(len(results)*tripleSize))
	for _, r := range results {
		s.message = put(put(put(s.message, r[0]), r[1]), r[2])
	}
	return s.within(ctx, func() error {
		_, err := s.conn.Write(s.message)
		if err == nil {
			_, err = s.in.ReadByte()
		}
		return err
	})
}
