package natscluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
)

// Bounds of the stream of events and of the bucket.
const (
	eventsEach  = 2000                // of one instance
	eventsAge   = 30 * 24 * time.Hour // of any
	eventsBytes = 256 << 20           // of all, or less where the store is small
	eventBytes  = 64 << 10            // of one event: a worker that floods them takes half of eventsBytes, and pushes no other out
	// markerTTL is how long an expired lease leaves a marker, and deletedTTL how long a deleted key does. A watcher that
	// was disconnected for longer detects the removal by its audit.
	markerTTL  = time.Minute
	deletedTTL = 24 * time.Hour
)

// bestReplicas is how many replicas there are if the cluster has room for them.
const bestReplicas = 3

// Setup makes the bucket of records, the object store of artefacts and the stream of events, unless they exist. They get
// that many replicas; 0 is three if the NATS cluster has room for them, and one otherwise. A stream with fewer gets more
// when that is possible, so Setup may be repeated. It waits for a cluster that is not ready yet until ctx ends.
// It stamps streams of an older format, so that no nimbus of that format takes the lead afterwards.
// It fails at once with an OtherFormat, and with a *natscheck.ConfigError for a stream that would lose data.
func Setup(ctx context.Context, nc *nats.Conn, p Subjects, replicas int) error {
	if err := cluster.CheckName("prefix", string(p), maxPrefix); err != nil {
		return err
	}
	js, err := jetstream.New(nc)
	if err != nil {
		return fmt.Errorf("set up: %w", err)
	}
	for _, s := range streamConfigs(js, p) {
		if err := s.ensure(ctx, js, replicas); err != nil {
			return fmt.Errorf("set up stream %s: %w", s.name, natscheck.Explain(err))
		}
	}
	return nil
}

// maxPrefix leaves room for the names that follow the prefix.
const maxPrefix = 64

// A streamConfig is a stream that Setup makes.
type streamConfig struct {
	p      Subjects
	name   string
	want   jetstream.StreamConfig // what it needs of one that exists; see natscheck.Config
	share  Share
	room   *room // which all of them share
	create func(ctx context.Context, replicas int, bytes int64) error
}

func streamConfigs(js jetstream.JetStream, p Subjects) []streamConfig {
	r := &room{}
	bucket := jetstream.StreamConfig{
		Subjects: []string{"$KV." + p.Bucket() + ".>"}, Discard: jetstream.DiscardNew, MaxMsgsPerSubject: 1,
		AllowDirect: true, AllowMsgTTL: true, SubjectDeleteMarkerTTL: markerTTL,
	}
	artefacts := jetstream.StreamConfig{
		Subjects: []string{"$O." + p.Artefacts() + ".C.>", "$O." + p.Artefacts() + ".M.>"}, Discard: jetstream.DiscardNew,
		AllowDirect: true, AllowRollup: true,
	}
	events := jetstream.StreamConfig{Subjects: []string{p.Event("*")}, MaxMsgsPerSubject: eventsEach, AllowDirect: true}
	return []streamConfig{
		{p, "KV_" + p.Bucket(), bucket, bucketShare, r, func(ctx context.Context, replicas int, bytes int64) error {
			_, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{
				Bucket:         p.Bucket(),
				Description:    "Askback: topologies, supervisors, and the leader",
				Metadata:       stored.Metadata(),
				History:        1,
				Storage:        jetstream.FileStorage,
				Replicas:       replicas,
				MaxBytes:       bytes,
				LimitMarkerTTL: markerTTL, // which allows a message its own TTL too
				RePublish:      &jetstream.RePublish{Source: "$KV." + p.Bucket() + ".>", Destination: p.Changed(">"), HeadersOnly: true},
			})
			return err
		}},
		{p, "OBJ_" + p.Artefacts(), artefacts, artefactShare, r, func(ctx context.Context, replicas int, bytes int64) error {
			_, err := js.CreateObjectStore(ctx, jetstream.ObjectStoreConfig{
				Bucket:      p.Artefacts(),
				Description: "Askback: programs of topologies, by their SHA-256",
				Metadata:    stored.Metadata(),
				Storage:     jetstream.FileStorage,
				Replicas:    replicas,
				MaxBytes:    bytes,
			})
			return err
		}},
		{p, p.Events(), events, eventsShare, r, func(ctx context.Context, replicas int, bytes int64) error {
			_, err := js.CreateStream(ctx, jetstream.StreamConfig{
				Name:              p.Events(),
				Description:       "Askback: events",
				Metadata:          stored.Metadata(),
				Subjects:          []string{p.Event("*")},
				Storage:           jetstream.FileStorage,
				Replicas:          replicas,
				Discard:           jetstream.DiscardOld,
				MaxMsgsPerSubject: eventsEach,
				MaxAge:            eventsAge,
				MaxBytes:          bytes,
				MaxMsgSize:        eventBytes,
				AllowDirect:       true,
			})
			return err
		}},
	}
}

// ensure makes the stream, or adds missing replicas.
func (k streamConfig) ensure(ctx context.Context, js jetstream.JetStream, replicas int) error {
	return retry.Do(ctx, retry.Policy{Min: 50 * time.Millisecond, Max: time.Second, Again: transient}, func() error {
		return k.attempt(ctx, js, replicas)
	})
}

func (k streamConfig) attempt(ctx context.Context, js jetstream.JetStream, replicas int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	want := cmp.Or(replicas, bestReplicas)
	s, err := js.Stream(ctx, k.name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		err = k.make(ctx, js, want)
		if replicas == 0 && tooFew(err) {
			err = k.make(ctx, js, 1)
		}
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) || errors.Is(err, jetstream.ErrBucketExists) {
			return nil // another nimbus was faster
		}
		return err
	}
	if err != nil {
		return err
	}
	if err := stored.CheckStamp("the cluster's store", s.CachedInfo().Config.Metadata[stored.Key]); err != nil {
		return err
	}
	if err := checkBucket0(ctx, js, k.p, s); err != nil {
		return err
	}
	if err := natscheck.Config(s.CachedInfo().Config, k.want); err != nil {
		return err
	}
	if s, err = stamp(ctx, js, s); err != nil {
		return err
	}
	return k.update(ctx, js, s.CachedInfo(), want, replicas == 0)
}

// make makes the stream, with its share of the room.
func (k streamConfig) make(ctx context.Context, js jetstream.JetStream, replicas int) error {
	if k.room.free == 0 {
		free, err := freeRoom(ctx, js, k.p, replicas, bucketShare, artefactShare, eventsShare)
		if err != nil {
			return err
		}
		k.room.free = free
	}
	return natscheck.Create(ctx, func() error { return k.create(ctx, replicas, k.share.of(k.room.free)) })
}

// room is what was free in the servers' stores before the first stream was made; 0: nobody has asked yet.
type room struct{ free int64 }

// update adds missing replicas, and a limit to a stream of an earlier version. What cannot be had is left as it is, unless the
// replicas were asked for.
func (k streamConfig) update(ctx context.Context, js jetstream.JetStream, s *jetstream.StreamInfo, replicas int, best bool) error {
	config := s.Config
	if config.MaxBytes <= 0 {
		bytes, err := Reserve(ctx, js, k.p, config.Replicas, k.share)
		if config.MaxBytes = max(bytes, 2*int64(s.State.Bytes)); err == nil {
			_, err = js.UpdateStream(ctx, config)
		}
		if err != nil {
			config.MaxBytes = s.Config.MaxBytes
		}
	}
	if config.Replicas >= replicas {
		return nil
	}
	config.Replicas = replicas
	_, err := js.UpdateStream(ctx, config)
	if best && tooFew(err) {
		return nil
	}
	return err
}

// JetStream's codes for too few servers for that many replicas.
const (
	codeNoPeers     jetstream.ErrorCode = 10005
	codeNoResources jetstream.ErrorCode = 10023
	codeNoReplicas  jetstream.ErrorCode = 10074 // it is not a cluster

	codeAccountFull   jetstream.ErrorCode = 10002
	codeStoreExceeded jetstream.ErrorCode = 10047
	codeStoreFailed   jetstream.ErrorCode = 10077 // of one message: the stream is full, or the disk
)

func tooFew(err error) bool {
	code := codeOf(err)
	return code == codeNoPeers || code == codeNoResources || code == codeNoReplicas
}

// transient reports whether a retry may succeed: a cluster that starts has no leader yet.
func transient(err error) bool {
	var e jetstream.JetStreamError
	if errors.As(err, &e) && e.APIError() != nil {
		return e.APIError().Code == 503
	}
	return !jsapi.Closed(err) && !OtherFormat(err) && !errors.As(err, new(*natscheck.ConfigError))
}
