package natslog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natscheck"
)

// syncKey is where a stream's metadata have the servers' sync_interval.
const syncKey = "askback.sync_interval"

// streamFacts are the settings that reading depends on.
type streamFacts struct {
	sync.Mutex
	direct   bool // entries can be read without asking the leader
	replicas int
	limit    int64 // of its bytes; 0: none
	stamp    int   // its format when it was opened

	label Label
	life  Life
}

func (f *streamFacts) get() (direct bool, replicas int) {
	f.Lock()
	defer f.Unlock()
	return f.direct, f.replicas
}

// Reopen implements checkpoint.Log: it makes the stream if it does not exist, unless that is left to others, and
// checks it.
func (l *Log) Reopen(ctx context.Context) error { return l.open(ctx, false) }

func (l *Log) open(ctx context.Context, first bool) error {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	s, err := l.js.Stream(ctx, l.name)
	if errors.Is(err, jetstream.ErrStreamNotFound) && !l.opt.Attach {
		if err := l.checkAlone(ctx); err != nil {
			return err
		}
		err = natscheck.Create(ctx, func() (err error) {
			s, err = l.js.CreateStream(ctx, l.config())
			return err
		})
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) { // made by another process, otherwise
			s, err = l.js.Stream(ctx, l.name)
		}
	}
	if err != nil {
		return fmt.Errorf("open stream %s: %w", l.name, l.failure(err))
	}
	if err := l.checkFormat(s); err != nil {
		return err
	}
	l.sync.setClock(s.CachedInfo().TimeStamp)
	c := s.CachedInfo().Config
	l.sync.setInterval(c.Metadata[syncKey])
	if err := l.checkConfig(c); err != nil {
		return err
	}
	if err := l.replicate(ctx, &c); err != nil {
		return err
	}
	if first {
		if err := l.openLife(c.Metadata); err != nil {
			return err
		}
		if err := l.openLabel(ctx, s.CachedInfo()); err != nil {
			return err
		}
	}
	l.stream.Lock()
	defer l.stream.Unlock()
	l.stream.direct, l.stream.replicas, l.stream.limit = c.AllowDirect, c.Replicas, max(0, c.MaxBytes)
	l.stream.stamp = stored.FormatOf(c.Metadata[stored.Key])
	return nil
}

// checkFormat refuses a stream that a later release has stamped.
func (l *Log) checkFormat(s jetstream.Stream) error {
	return stored.CheckStamp("the task log in stream "+l.name, s.CachedInfo().Config.Metadata[stored.Key])
}

// Limit returns how many bytes the log may have, as it was when it was opened; 0: it has no limit of its own.
func (l *Log) Limit() int64 {
	l.stream.Lock()
	defer l.stream.Unlock()
	return l.stream.limit
}

// Replicas returns how many the log had when it was opened.
func (l *Log) Replicas() int {
	_, replicas := l.stream.get()
	return replicas
}

// config is the stream as natslog makes it.
func (l *Log) config() jetstream.StreamConfig {
	metadata := stored.Metadata()
	maps.Copy(metadata, l.opt.Metadata)
	l.Label().into(metadata)
	l.Life().into(metadata)
	if l.opt.SyncInterval > 0 {
		metadata[syncKey] = l.opt.SyncInterval.String()
	}
	return jetstream.StreamConfig{
		Name:        l.name,
		Metadata:    metadata,
		Description: "Askback: task log of topology " + l.opt.Topology,
		Subjects:    []string{l.subjects()},
		Storage:     jetstream.FileStorage,
		Retention:   jetstream.LimitsPolicy,
		// A full log must reject appends. The default would drop its oldest entries.
		Discard:           jetstream.DiscardNew,
		MaxBytes:          cmp.Or(max(l.opt.MaxBytes, 0), -1),
		MaxMsgs:           -1,
		MaxMsgsPerSubject: -1,
		MaxMsgSize:        -1,
		MaxConsumers:      -1,
		Replicas:          l.opt.Replicas,
		// Entries carry no message ids, so the window only costs memory; this is the least there is.
		Duplicates:  100 * time.Millisecond,
		AllowDirect: true,
	}
}

// subjects returns the subjects of all aliases.
func (l *Log) subjects() string { return l.opt.Prefix + "." + l.opt.Topology + ".log.>" }

// Exists reports whether the topology has a log.
func Exists(ctx context.Context, nc *nats.Conn, prefix, topology string) (bool, error) {
	l, err := attach(nc, Options{Prefix: prefix, Topology: topology})
	if err != nil {
		return false, err
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()
	_, err = l.js.Stream(ctx, l.name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("look for stream %s: %w", l.name, l.failure(err))
	}
	return true, nil
}

// Delete deletes the topology's log with all that is in it. It is no error if there is none.
// A log of a newer format stays: stored.ErrNewer. So does a stream that has only its name: *ConfigError.
func Delete(ctx context.Context, nc *nats.Conn, prefix, topology string) error {
	return DeleteIn(ctx, nc, "", prefix, topology)
}

// DeleteIn is Delete in a JetStream domain.
func DeleteIn(ctx context.Context, nc *nats.Conn, domain, prefix, topology string) error {
	l, err := attach(nc, Options{Domain: domain, Prefix: prefix, Topology: topology})
	if err != nil {
		return err
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()
	// The server removes the files of a deleted stream in the background. While it does, it cannot remove those of the next stream of
	// that name, and the one after that would begin with their entries. So there are none in them.
	if s, err := l.js.Stream(ctx, l.name); err == nil {
		if err := l.checkFormat(s); err != nil {
			return err
		}
		if err := l.checkOurs(s.CachedInfo().Config); err != nil {
			return err
		}
		purging, done := context.WithTimeout(ctx, time.Second)
		_ = s.Purge(purging) // a store that is full or damaged may refuse it or not answer, and is to be deleted all the same
		done()
	}
	err = l.js.DeleteStream(ctx, l.name)
	if err != nil && !errors.Is(err, jetstream.ErrStreamNotFound) {
		return fmt.Errorf("delete stream %s: %w", l.name, l.failure(err))
	}
	return nil
}

// apiFailure turns an error of the jetstream package into one of package checkpoint.
func apiFailure(err error) error {
	if e, refused := errors.AsType[*jetstream.APIError](err); refused {
		return (*apiError)(e).classify()
	}
	return unanswered(natscheck.Explain(err))
}
