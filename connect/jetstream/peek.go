package jetstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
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
	made, err := l.headersFrom(ctx, info, from, filter)
	if err != nil {
		return stamp{}, err
	}
	defer l.removeConsumer(made.Name)
	var first stamp
	_, err = l.fetch(ctx, made.Name, 1, func(about *nats.MsgMetadata, _ nats.Header) {
		first = stamp{about.Sequence.Stream, nanosOf(about.Timestamp)}
	})
	return first, err
}

// headersFrom makes a consumer on the stream's leader that delivers no data. The caller removes it.
func (l *streamLeader) headersFrom(
	ctx context.Context, info *jetstream.StreamInfo, from uint64, filter string,
) (*jetstream.ConsumerInfo, error) {
	config := consumerFor(info)
	config.DeliverPolicy, config.OptStartSeq, config.HeadersOnly = jetstream.DeliverByStartSequencePolicy, from, true
	if filter != ">" {
		config.FilterSubjects = []string{filter}
	}
	for range placements {
		made, err := l.makeConsumer(ctx, config)
		if err != nil || onLeader(made.Cluster, info) {
			return made, err
		}
		l.removeConsumer(made.Name)
	}
	return nil, errElsewhere
}

// fetch yields up to so many of the messages that a consumer has now, and returns how many they were.
func (l *streamLeader) fetch(
	ctx context.Context, consumer string, most int, yield func(*nats.MsgMetadata, nats.Header),
) (got int, err error) {
	ctx, cancel := forQuestion(ctx)
	defer cancel()
	sub, err := l.Conn.SubscribeSync(l.Conn.NewInbox())
	if err != nil {
		return 0, err
	}
	defer func() { _ = sub.Unsubscribe() }()
	request := fmt.Appendf(nil, `{"batch":%d,"no_wait":true}`, most)
	if err := l.Conn.PublishRequest(l.Subject("CONSUMER.MSG.NEXT")+"."+consumer, sub.Subject, request); err != nil {
		return 0, err
	}
	for ; got < most; got++ {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return got, err
		}
		about, err := m.Metadata()
		switch status := m.Header.Get("Status"); {
		case err == nil:
			yield(about, m.Header)
		case status == "404", status == "408" && got > 0:
			return got, nil
		default:
			return got, fmt.Errorf("%w: %s %s", errStatus, status, m.Header.Get("Description"))
		}
	}
	return got, nil
}
