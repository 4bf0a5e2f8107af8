package natskv

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
)

// An observer is told what a follower finds.
type observer interface {
	// reset tells that all keys are read again.
	reset()
	// see tells the last message of a key, which may be a marker.
	see(ctx context.Context, key string, m *jsapi.Message) error
	// vanish tells that a key has no message any more.
	vanish(key string)
}

// A follower reads a bucket from its beginning, and then its changes. One goroutine uses it.
//
// Invariant: subjects has each subject whose last message in the bucket is not beyond at.
type follower struct {
	bucket Bucket
	to     observer

	info       *jetstream.StreamInfo // as it was before the last messages were read
	reconnects uint64                // of the connection, when the reading began
	subjects   map[string]revision   // nil: the reading begins again
	at         uint64                // the last sequence number that was read
	expected   uint64                // the last sequence number that was given to expect
	newer      int                   // subjects that are too new for info to count them
	auditAt    time.Time             // when the next audit is due
}

// A revision is the last message of a subject.
type revision struct {
	seq     uint64
	expires int64 // by its own TTL, in Unix nanoseconds; 0: it has none
}

const auditEvery = time.Second

// advance reads at most so many messages, and about so many bytes. It reports whether the observer now knows a state
// that the bucket has had since the call began. That takes the end of the stream: a message before it may be
// missing because a later one has overwritten it.
func (f *follower) advance(ctx context.Context, messages, bytes int) (current bool, err error) {
	reconnects := f.bucket.Conn.Stats().Reconnects
	info, err := f.bucket.info(ctx)
	if err != nil {
		return false, err
	}
	// A server that has restarted may have lost its last writes, and have given their numbers to others.
	continues := f.subjects != nil && reconnects == f.reconnects
	if !continues || !info.Created.Equal(f.info.Created) || info.State.LastSeq < max(f.at, f.expected) {
		f.subjects, f.reconnects = map[string]revision{}, reconnects
		f.at, f.expected = 0, 0
		f.to.reset()
	}
	f.info, f.newer = info, 0
	if f.at < info.State.LastSeq {
		if current, err = f.read(ctx, messages, bytes); !current || err != nil {
			return false, err
		}
	}
	if time.Now().Before(f.auditAt) {
		return true, nil
	}
	return f.audit(ctx)
}

// read reports whether it has come to the end of the stream. Any replica may send many messages at once. It may be
// behind, so the leader is asked for what it lacks.
func (f *follower) read(ctx context.Context, messages, bytes int) (ended bool, err error) {
	if f.info.Config.AllowDirect {
		began := f.at
		if ended, err = f.readBatch(ctx, messages, bytes); err != nil || f.at > began {
			return ended && f.at >= f.info.State.LastSeq, err
		}
	}
	for ; messages > 0 && bytes > 0; messages-- {
		m, err := f.bucket.stream().Get(ctx, jsapi.Query{Seq: f.at + 1, NextFor: ">"})
		if err != nil {
			return false, err
		}
		if m.Seq == 0 {
			f.at = max(f.at, f.info.State.LastSeq)
			return true, nil
		}
		if err := f.take(ctx, &m); err != nil {
			return false, err
		}
		bytes -= len(m.Data)
	}
	return false, nil
}

// readBatch reports whether it has come to the end of a replica.
func (f *follower) readBatch(ctx context.Context, messages, bytes int) (ended bool, _ error) {
	stream := f.bucket.stream()
	query := jsapi.Query{Seq: f.at + 1, NextFor: ">", Batch: max(messages, 2), MaxBytes: bytes}
	for m, err := range stream.Batch(ctx, query, askTimeout) {
		switch {
		case errors.Is(err, jsapi.ErrMore), errors.Is(err, jsapi.ErrUnreadable), errors.Is(err, nats.ErrNoResponders):
			return false, nil
		case err != nil:
			return false, err
		case m.Stream != stream.Name: // a mirror has answered, which may have only some keys
			return false, nil
		case len(m.Header[jetstream.SubjectHeader]) > 1: // the message has a header of that name itself
			return false, nil
		}
		if err := f.take(ctx, &m); err != nil {
			return false, err
		}
	}
	return true, nil
}

// take notes the last message of a subject.
func (f *follower) take(ctx context.Context, m *jsapi.Message) error {
	if err := f.to.see(ctx, keyOf(m.Subject), m); err != nil {
		return err
	}
	if _, known := f.subjects[m.Subject]; !known && m.Seq > f.info.State.LastSeq {
		f.newer++
	}
	f.subjects[m.Subject] = revision{m.Seq, expiryOf(m)}
	f.at = max(f.at, m.Seq)
	return nil
}

// expect notes a message that the bucket has stored since the last advance, so that an audit misses it if it vanishes
// before it is read.
func (f *follower) expect(key string, seq uint64) {
	f.subjects[f.bucket.subject(key)] = revision{seq: seq}
	f.expected = max(f.expected, seq)
}

// expiryOf returns when the server removes a message by its own TTL, which is a duration or a number of seconds.
func expiryOf(m *jsapi.Message) int64 {
	text := m.Header.Get(jetstream.MsgTTLHeader)
	if text == "" {
		return 0
	}
	ttl, err := time.ParseDuration(text)
	if err != nil {
		seconds, _ := strconv.Atoi(text) // or it is "never"
		ttl = time.Duration(seconds) * time.Second
	}
	if ttl <= 0 {
		return 0
	}
	return m.Time.Add(ttl.Truncate(time.Second)).UnixNano()
}

// audit finds the subjects that have vanished without a marker. It follows a read to the end of the stream. It
// reports false if it can only tell that there are some; the next advance then reads all keys again.
func (f *follower) audit(ctx context.Context) (found bool, err error) {
	began, state := time.Now(), &f.info.State
	for subject, last := range f.subjects {
		switch {
		case last.seq < state.FirstSeq:
			f.forget(subject)
		case last.expires != 0 && last.expires <= f.info.TimeStamp.UnixNano():
			if err := f.recheck(ctx, subject, last); err != nil {
				return false, err
			}
		}
	}
	f.auditAt = time.Now().Add(max(auditEvery, 10*time.Since(began)))
	if len(f.subjects)-f.newer > int(state.NumSubjects) {
		f.subjects = nil
	}
	return f.subjects != nil, nil
}

// recheck asks for a subject whose last message has expired. An earlier revision may be its last one now.
func (f *follower) recheck(ctx context.Context, subject string, last revision) error {
	m, err := f.bucket.stream().Get(ctx, jsapi.Query{LastFor: subject})
	switch {
	case err != nil:
		return err
	case m.Seq == 0:
		f.forget(subject)
	case m.Seq < last.seq:
		return f.take(ctx, &m)
	}
	return nil
}

func (f *follower) forget(subject string) {
	delete(f.subjects, subject)
	f.to.vanish(keyOf(subject))
}
