package jetstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

var errElsewhere = errors.New("no consumer came to lie on the stream's leader")

// peek finds the first message of a filter from a sequence number on, for a user who may not get messages. It needs
// only the permissions of any reader, and costs a consumer for each question.
func (l *streamLeader) peek(ctx context.Context, from uint64, filter string) (stamp, error) {
	info, err := l.info(ctx)
	if err != nil || from > info.State.LastSeq { // an older server would begin earlier
		return stamp{}, err
	}
	config := consumerFor(info)
	config.DeliverPolicy, config.OptStartSeq, config.HeadersOnly = jetstream.DeliverByStartSequencePolicy, from, true
	if filter != ">" {
		config.FilterSubjects = []string{filter}
	}
	for range placements {
		made, err := l.makeConsumer(ctx, config)
		if err != nil {
			return stamp{}, err
		}
		if onLeader(made.Cluster, info) {
			defer l.removeConsumer(made.Name)
			return l.firstOf(ctx, made.Name)
		}
		l.removeConsumer(made.Name)
	}
	return stamp{}, errElsewhere
}

// firstOf returns the first message of a consumer, if it has one now.
func (l *streamLeader) firstOf(ctx context.Context, consumer string) (stamp, error) {
	ctx, cancel := forQuestion(ctx)
	defer cancel()
	sub, err := l.Conn.SubscribeSync(l.Conn.NewInbox())
	if err != nil {
		return stamp{}, err
	}
	defer func() { _ = sub.Unsubscribe() }()
	if err := l.Conn.PublishRequest(l.Subject("CONSUMER.MSG.NEXT")+"."+consumer, sub.Subject, []byte(`{"batch":1,"no_wait":true}`)); err != nil {
		return stamp{}, err
	}
	m, err := sub.NextMsgWithContext(ctx)
	if err != nil {
		return stamp{}, err
	}
	if about, err := m.Metadata(); err == nil {
		return stamp{about.Sequence.Stream, nanosOf(about.Timestamp)}, nil
	}
	if status := m.Header.Get("Status"); status != "404" {
		return stamp{}, fmt.Errorf("%w: %s %s", errStatus, status, m.Header.Get("Description"))
	}
	return stamp{}, nil
}
