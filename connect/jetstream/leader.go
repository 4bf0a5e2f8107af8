package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
)

// askTimeout limits one question of a reader. It is short, since a question is lost when a server or a leader goes.
const askTimeout = 2 * time.Second

// forQuestion returns the context of one question. A caller with a deadline of its own keeps that.
func forQuestion(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, limited := ctx.Deadline(); limited {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, askTimeout)
}

// A streamLeader asks the server that leads a stream. Only its answers tell what the stream holds. A consumer may live on
// a replica that is behind, its count of pending messages is updated late, and a direct get, which the client library
// prefers, may be answered by any replica or by a mirror.
type streamLeader struct {
	jsapi.Stream
	js    jetstream.JetStream
	peeks bool // the user may not get messages; see peek
}

func newStreamLeader(nc *nats.Conn, domain, stream string) *streamLeader {
	l := &streamLeader{js: jsapi.Client(nc, domain)}
	l.Stream = jsapi.Stream{Conn: nc, Domain: domain, Name: stream, Request: l.request}
	return l
}

var errLeaderless = errors.New("the stream has no leader")

// info returns the stream's settings and state.
func (l *streamLeader) info(ctx context.Context) (*jetstream.StreamInfo, error) {
	return l.describe(ctx, struct{}{})
}

func (l *streamLeader) describe(ctx context.Context, request any) (*jetstream.StreamInfo, error) {
	info, err := l.ask(ctx, request)
	if err != nil {
		return nil, err
	}
	return &info.StreamInfo, nil
}

// A streamInfo is the server's answer, of which the client library leaves out the domain.
type streamInfo struct {
	jetstream.StreamInfo
	Domain string `json:"domain"`
}

func (l *streamLeader) ask(ctx context.Context, request any) (*streamInfo, error) {
	var info streamInfo
	if err := l.Ask(ctx, "STREAM.INFO", request, &info); err != nil {
		return nil, err
	}
	if info.Cluster != nil && info.Cluster.Leader == "" { // then every replica answers, with what it has
		return nil, errLeaderless
	}
	return &info, nil
}

// A stamp tells one message from all others, also from that with the same number in another stream.
type stamp struct {
	seq  uint64 // 0: there is no such message
	time int64  // when the stream took it, in nanoseconds
}

// at finds the message with a sequence number.
func (l *streamLeader) at(ctx context.Context, seq uint64) (stamp, error) {
	if seq == 0 {
		return stamp{}, nil
	}
	m, err := l.get(ctx, seq, "")
	if m.seq != seq {
		return stamp{}, err
	}
	return m, err
}

// next finds the first message from a sequence number on that one of the filters selects. Without any, all do.
func (l *streamLeader) next(ctx context.Context, from uint64, filters []string) (first stamp, err error) {
	for _, filter := range orAll(filters) {
		m, err := l.get(ctx, from, filter)
		if err != nil {
			return stamp{}, err
		}
		if m.seq != 0 && (first.seq == 0 || m.seq < first.seq) {
			first = m
		}
	}
	return first, nil
}

// last returns the stamp of the last message that a stream took, whether or not it still holds it.
func (l *streamLeader) last(ctx context.Context, state jetstream.StreamState) (stamp, error) {
	m, err := l.at(ctx, state.LastSeq)
	if m.seq == 0 {
		m = stamp{state.LastSeq, nanosOf(state.LastTime)}
	}
	return m, err
}

// get finds the first message of a filter from a sequence number on. Without a filter it need not look behind that number.
func (l *streamLeader) get(ctx context.Context, from uint64, filter string) (stamp, error) {
	if l.peeks {
		return l.peek(ctx, from, cmp.Or(filter, ">"))
	}
	denied := func() bool { return denies(l.Conn.LastError(), l.Subject("STREAM.MSG.GET")) }
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(askTimeout/4, func() {
		if denied() { // no answer will come
			cancel()
		}
	}).Stop()
	m, err := l.Get(asking, jsapi.Query{Seq: from, NextFor: filter})
	if err == nil || m.Seq != 0 { // whatever its headers are
		return stamp{m.Seq, nanosOf(m.Time)}, nil
	}
	if l.peeks = denied(); l.peeks {
		return l.get(ctx, from, filter)
	}
	return stamp{}, err
}

// request sends a question. An error without an answer names the subject, since a user who may not publish
// to it gets none.
func (l *streamLeader) request(ctx context.Context, question *nats.Msg) (*nats.Msg, error) {
	ctx, cancel := forQuestion(ctx)
	defer cancel()
	reply, err := l.Conn.RequestMsgWithContext(ctx, question)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", question.Subject, err)
	}
	return reply, nil
}

// orAll returns filters that select what these do, where none means all.
func orAll(filters []string) []string {
	if len(filters) == 0 {
		return []string{">"}
	}
	return filters
}

// nanosOf returns a time as positions hold it, within what they can hold. One before 1970, such as the zero time, is 0.
func nanosOf(t time.Time) int64 { return max(int64(t.Sub(time.Unix(0, 0))), 0) }

// replicated reports whether more than one server holds the stream.
func replicated(info *jetstream.StreamInfo) bool {
	return info.Cluster != nil && (len(info.Cluster.Replicas) > 0 || info.Config.Replicas > 1)
}

// onLeader reports whether a consumer reads from the store that info describes.
func onLeader(consumer *jetstream.ClusterInfo, info *jetstream.StreamInfo) bool {
	return !replicated(info) || consumer != nil && consumer.Leader == info.Cluster.Leader
}

// before215 reports whether the stream's server is older than 2.15, or does not tell.
func before215(info *jetstream.StreamInfo) bool {
	var major, minor int
	_, _ = fmt.Sscanf(info.Config.Metadata["_nats.ver"], "%d.%d", &major, &minor)
	return major < 2 || major == 2 && minor < 15
}
