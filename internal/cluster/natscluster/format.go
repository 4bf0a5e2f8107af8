package natscluster

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
)

// OtherFormat reports whether err refuses the cluster's data for its format. No retry helps then.
func OtherFormat(err error) bool {
	return errors.Is(err, stored.ErrNewer) || errors.Is(err, upgrade.ErrCluster0)
}

// checkBucket0 refuses a bucket of format 0 before a nimbus changes its limits or takes its lease. The records decide.
func checkBucket0(ctx context.Context, js jetstream.JetStream, p Subjects, s jetstream.Stream) error {
	if s.CachedInfo().Config.Description != upgrade.Bucket0 {
		return nil
	}
	_, err := OpenReader(js.Conn(), p).Records(ctx)
	if errors.Is(err, ErrDamaged) {
		return nil // the leader reports it
	}
	return err
}

// Stamp raises the stamp of a stream to stored.Format. It refuses a newer one with stored.ErrNewer.
func Stamp(ctx context.Context, js jetstream.JetStream, stream string) error {
	s, err := js.Stream(ctx, stream)
	if err != nil {
		return fmt.Errorf("read the format of stream %s: %w", stream, err)
	}
	_, err = stamp(ctx, js, s)
	return err
}

// stamp is Stamp for a stream that has just been read. It returns the stream as it is then.
func stamp(ctx context.Context, js jetstream.JetStream, s jetstream.Stream) (jetstream.Stream, error) {
	config := s.CachedInfo().Config
	was := config.Metadata[stored.Key]
	if err := stored.CheckStamp("stream "+config.Name, was); err != nil || stored.FormatOf(was) == stored.Format {
		return s, err
	}
	config.Metadata = maps.Collect(maps.All(config.Metadata)) // never nil
	maps.Copy(config.Metadata, stored.Metadata())
	s, err := js.UpdateStream(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("stamp stream %s: %w", config.Name, err)
	}
	return s, nil
}
