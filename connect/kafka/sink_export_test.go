package kafka

import (
	"cmp"
	"context"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
)

// A SinkTask is the output of one task, for tests that call it as package connect does.
type SinkTask[T any] struct{ *output[T] }

func OpenSinkTask[T any](p *Producer[T], topology string, task int) (SinkTask[T], error) {
	o, err := p.open(bolt.Task{Topology: topology, Alias: msgid.Alias{Operator: "out", Index: task}})
	if err != nil {
		return SinkTask[T]{}, err
	}
	return SinkTask[T]{o.(*output[T])}, nil
}

func (s SinkTask[T]) encodeAll(ctx context.Context, values []T) (records []outgoing, err error) {
	records = make([]outgoing, len(values))
	for i := 0; i < len(values) && err == nil; i++ {
		records[i], err = s.Encode(ctx, values[i])
	}
	return records, err
}

// Write commits values and a position.
func (s SinkTask[T]) Write(ctx context.Context, position string, values ...T) error {
	records, err := s.encodeAll(ctx, values)
	if err != nil {
		return err
	}
	return s.Commit(ctx, records, position)
}

// Begin is Write without the end of the transaction.
func (s SinkTask[T]) Begin(ctx context.Context, position string, values ...T) error {
	records, err := s.encodeAll(ctx, values)
	if err = cmp.Or(err, s.txn.client.BeginTransaction()); err != nil {
		return err
	}
	s.txn.open = true
	if s.txn.now.producer, s.txn.now.number, err = s.txn.client.ProducerID(ctx); err != nil {
		return err
	}
	return s.txn.produce(ctx, records, position)
}

// Unreachable reports whether a connection has failed.
func (s SinkTask[T]) Unreachable() bool { return s.txn.connects.failure.Load() != nil }

// Die ends the task as kill -9 does.
func (s SinkTask[T]) Die() {
	s.txn.open = false
	_ = s.Close()
}
