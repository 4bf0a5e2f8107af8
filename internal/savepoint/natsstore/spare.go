package natsstore

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/transport/natscheck"
)

// leastSpare is the room of the smallest store of CreateSpare, in bytes.
const leastSpare = 8 << 20

// A Need tells how large the state of a topology is.
type Need struct {
	Log string // the instance whose task log has the state
	// Outgrown is the room of the last store, if the state did not fit into it. A log lacks what the tasks have got
	// since their snapshots, which may be nearly all.
	Outgrown int64
}

// CreateSpare is Create for a store that must not starve a task log. It gets the room that the
// state may take, up to Options.MaxBytes, and only if as much stays free. It returns that room too.
func CreateSpare(ctx context.Context, nc *nats.Conn, name Name, need Need, o Options) (*Store, int64, error) {
	s, err := Open(nc, name)
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	log, err := s.js.Stream(ctx, natslog.StreamName(name.prefix(), need.Log))
	if err != nil {
		return nil, 0, fmt.Errorf("measure the task log: %w", natscheck.Explain(err))
	}
	used := int64(log.CachedInfo().State.Bytes)
	room := 4*max(used, need.Outgrown) + leastSpare // entries are larger than in a snapshot, and some are revised
	if o.MaxBytes > 0 {
		room = min(room, o.MaxBytes)
	}
	// Only a reservation shows a server's room, and it does not count what streams without one hold.
	if c := log.CachedInfo().Cluster; c != nil && c.Name != "" && c.Name != c.Leader { // a lone leaf node names itself
		used = max(used, s.overlooked(ctx))
	} else if account, err := s.js.AccountInfo(ctx); err == nil {
		used = max(used, int64(account.Store)-int64(account.ReservedStore))
	}
	o.MaxBytes = used + 2*room
	if s, err = Create(ctx, nc, name, o); err != nil {
		return nil, 0, err
	}
	return s, room, s.Shrink(ctx, room)
}

// overlooked returns the most bytes that a cluster takes for free on one of its servers, and that are
// not. It counts the greater of what a server stores and what it reserves. The account's figures are
// of no use here: they have the bytes of every replica, and each reservation once.
func (s *Store) overlooked(ctx context.Context) (most int64) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the user may not be allowed to ask
	defer cancel()
	unreserved, unused := map[string]int64{}, map[string]int64{}
	for info := range s.js.ListStreams(ctx).Info() {
		if info.Cluster == nil || info.Config.Storage != jetstream.FileStorage {
			continue
		}
		into, n := unreserved, int64(info.State.Bytes)
		if info.Config.MaxBytes > 0 {
			into, n = unused, info.Config.MaxBytes-n
		}
		into[info.Cluster.Leader] += n
		for _, peer := range info.Cluster.Replicas {
			into[peer.Name] += n
		}
	}
	for server, n := range unreserved {
		most = max(most, min(n, unused[server]))
	}
	return most
}

// Shrink gives back the room that a store reserves beyond its blocks and so many more bytes.
func (s *Store) Shrink(ctx context.Context, more int64) error {
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	stream, err := s.js.Stream(ctx, s.name.Stream())
	if err == nil {
		info := stream.CachedInfo()
		if c := info.Cluster; c != nil && c.Leader == "" && info.Config.Replicas > 1 {
			// The answer may be that of a replica that lags, and a lower limit removes blocks.
			return fmt.Errorf("shrink stream %s: it has no leader", s.name.Stream())
		}
		if room := int64(info.State.Bytes) + more + 1; room < info.Config.MaxBytes {
			info.Config.MaxBytes = room
			_, err = s.js.UpdateStream(ctx, info.Config)
		}
	}
	if err != nil {
		return fmt.Errorf("shrink stream %s: %w", s.name.Stream(), natscheck.Explain(err))
	}
	return nil
}
