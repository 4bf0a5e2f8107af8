package natslog

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/natscheck"
)

// A ConfigError occurs in Open when a stream of the log's name exists that would lose or hide entries, and in Delete when
// it is no log.
type ConfigError = natscheck.ConfigError

// checkConfig refuses settings that would lose or hide entries. Other settings are the operator's choice.
func (l *Log) checkConfig(c jetstream.StreamConfig) error {
	want := l.config()
	want.AllowDirect = false // the leader can be asked instead
	if err := natscheck.Config(c, want); err != nil {
		return fmt.Errorf("the task log: %w", err)
	}
	return nil
}

// checkOurs refuses a stream that has only the name of the log.
func (l *Log) checkOurs(c jetstream.StreamConfig) error {
	if slices.Contains(c.Subjects, l.subjects()) {
		return nil
	}
	return l.checkConfig(c)
}

// replicate gives a stream that exists as many replicas as were asked for, if it has fewer.
func (l *Log) replicate(ctx context.Context, c *jetstream.StreamConfig) error {
	had := max(c.Replicas, 1)
	if had >= l.opt.Replicas {
		return nil
	}
	c.Replicas = l.opt.Replicas
	if _, err := l.js.UpdateStream(ctx, *c); err != nil {
		return fmt.Errorf("raise the replicas of stream %s from %d to %d: %w", l.name, had, c.Replicas, l.failure(err))
	}
	return nil
}

// probeTimeout is how long a listener that is no stream delays a probe.
const probeTimeout = 2 * time.Second

// checkAlone refuses to make a log whose subjects a stream in another domain has. The server refuses that only within a
// domain, but an append travels to all: each of the two logs would get entries of the other.
func (l *Log) checkAlone(ctx context.Context) error {
	if !l.opt.Probe || l.opt.Domain == "" && l.nc.ConnectedDomain() == "" {
		return nil
	}
	stream := l.probe(ctx)
	if stream == "" {
		return nil
	}
	return fmt.Errorf("the task log is not made: stream %s, in this or another JetStream domain, has its subjects %s; "+
		"name the domain of that stream to go on from it, or take another prefix or name", stream, l.subjects())
}

// probe returns the stream that has the log's subjects, or "" if none answers. Nothing is stored. The
// stream answers in turn, so with one replica it has dealt with all earlier appends of this connection.
func (l *Log) probe(ctx context.Context) (stream string) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	// No stream has this name, so any that listens refuses the message.
	probe := &nats.Msg{Subject: l.opt.Prefix + "." + l.opt.Topology + ".log.probe", Header: nats.Header{jetstream.ExpectedStreamHeader: {"."}}}
	var refusal struct{ Stream string }
	if m, err := l.nc.RequestMsgWithContext(ctx, probe); err != nil || json.Unmarshal(m.Data, &refusal) != nil || refusal.Stream == "" {
		return ""
	}
	return refusal.Stream
}
