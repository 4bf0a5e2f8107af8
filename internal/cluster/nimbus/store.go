package nimbus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
)

// maxNamed bounds how many streams or servers a text names.
const maxNamed = 3

// allStreams returns all streams of the account, those of others too: they share the store.
func allStreams(ctx context.Context, js jetstream.JetStream) (all []*jetstream.StreamInfo, err error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	list := js.ListStreams(ctx)
	for s := range list.Info() {
		all = append(all, s)
	}
	if err := list.Err(); err != nil && !errors.Is(err, jetstream.ErrEndOfData) {
		return nil, fmt.Errorf("list streams: %w", err)
	}
	return all, nil
}

// storeStatus returns the state of the store, which is full or not, and the copies that were incomplete.
func storeStatus(all []*jetstream.StreamInfo, full bool) (s cluster.StoreStatus, incomplete map[string][]string) {
	if full {
		s.Full = describeFull(all)
	}
	return s, incompleteCopies(all)
}

// incompleteCopies returns, for each server, the streams of which it has no complete copy.
func incompleteCopies(all []*jetstream.StreamInfo) map[string][]string {
	of := map[string][]string{}
	for _, s := range all {
		if s.Cluster == nil {
			continue
		}
		for _, copy := range s.Cluster.Replicas {
			if copy.Offline || !copy.Current {
				of[copy.Name] = append(of[copy.Name], s.Config.Name)
			}
		}
	}
	return of
}

const incompleteText = " has no complete copy of "

// behind describes the servers whose copies of streams were incomplete at two sweeps: a copy may lag for a moment.
func behind(was, now map[string][]string) (texts []string) {
	for _, server := range slices.Sorted(maps.Keys(now)) {
		if len(was[server]) == 0 {
			continue
		}
		streams := slices.Sorted(slices.Values(now[server]))
		text := "NATS server " + server + incompleteText + strings.Join(streams[:min(len(streams), maxNamed)], ", ")
		if more := len(streams) - maxNamed; more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		texts = append(texts, text+": it is down, slow, or its store is full")
	}
	return texts
}

// describeFull names the streams that fill the store.
func describeFull(all []*jetstream.StreamInfo) string {
	return "the store of the NATS servers is full, so nothing can be written; most room is taken by " +
		largest(all, func(s *jetstream.StreamInfo) int64 { return int64(s.State.Bytes) }) +
		": kill a topology, remove what is not needed, or raise the servers' max_file_store"
}

// fullStore describes a full store.
func (n *Nimbus) fullStore(ctx context.Context, js jetstream.JetStream) string {
	all, err := allStreams(ctx, js)
	if err != nil {
		return "the store of the NATS servers is full"
	}
	return describeFull(all)
}

// largest names the streams for which a number of bytes is largest.
func largest(all []*jetstream.StreamInfo, bytes func(*jetstream.StreamInfo) int64) string {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b *jetstream.StreamInfo) int {
		return cmp.Or(cmp.Compare(bytes(b), bytes(a)), strings.Compare(a.Config.Name, b.Config.Name))
	})
	var names []string
	for _, s := range all[:min(len(all), maxNamed)] {
		names = append(names, fmt.Sprintf("%s %d MiB", s.Config.Name, bytes(s)>>20))
	}
	return strings.Join(names, ", ")
}

// noteStore keeps the state of the store for answers, and publishes when it has changed.
func (t *term) noteStore(now cluster.StoreStatus) {
	was := t.store
	t.store = now
	switch {
	case now.Full != "" && was.Full == "":
		t.log.Error(now.Full)
		t.publish(cluster.Event{At: time.Now().UTC(), Kind: cluster.StoreFull, Text: now.Full})
	case now.Full == "" && was.Full != "":
		t.publish(cluster.Event{At: time.Now().UTC(), Kind: cluster.StoreFull, Text: "the store of the NATS servers has room again"})
	}
	for _, text := range now.Behind {
		server, _, _ := strings.Cut(text, incompleteText)
		if !slices.ContainsFunc(was.Behind, func(earlier string) bool { return strings.HasPrefix(earlier, server+incompleteText) }) {
			t.publish(cluster.Event{At: time.Now().UTC(), Kind: cluster.StoreBehind, Text: text})
		}
	}
}

// noRoom returns the refusal of a log of that size if the store has no room for it, and otherwise err.
func (t *term) noRoom(ctx context.Context, size int64, err error) error {
	if !errors.Is(err, cluster.ErrFull) && !errors.Is(err, checkpoint.ErrFull) {
		return err
	}
	all, listErr := allStreams(ctx, t.js)
	if listErr != nil {
		return errors.Join(err, listErr)
	}
	reserved := largest(all, func(s *jetstream.StreamInfo) int64 { return max(s.Config.MaxBytes, int64(s.State.Bytes)) })
	return fmt.Errorf("the store of the NATS servers has no room for %d MiB; most is reserved by %s: kill a topology, ask for less with --task-log-size, "+
		"or raise the servers' max_file_store", size>>20, reserved)
}

// A writer writes the decisions of a term. On a full store its errors name the streams that fill it.
type writer struct {
	cluster.Writer
	t *term
}

func (w writer) PutRecord(ctx context.Context, r *cluster.Record) (uint64, error) {
	revision, err := w.Writer.PutRecord(ctx, r)
	return revision, w.full(err)
}

func (w writer) PutHost(ctx context.Context, h *cluster.Host) error {
	return w.full(w.Writer.PutHost(ctx, h))
}

func (w writer) DeleteHost(ctx context.Context, name string) error {
	return w.full(w.Writer.DeleteHost(ctx, name))
}

// DeleteRecord deletes a topology's record. If the store has no room for that, it deletes the topology's log first, which makes
// room. If this nimbus dies before the record is gone, the topology goes on: the next one makes its log anew, and the tasks
// write fresh snapshots.
func (w writer) DeleteRecord(ctx context.Context, name string) error {
	err := w.Writer.DeleteRecord(ctx, name)
	r := w.t.Record(name)
	if r == nil || !errors.Is(err, cluster.ErrFull) {
		return w.full(err)
	}
	w.t.log.Warn("the store is full: deleting the task log before the topology's record", zap.String("instance", string(r.Instance)))
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := natslog.Delete(limited, w.t.nc, string(w.t.subjects), string(r.Instance)); err != nil {
		return w.full(err)
	}
	return w.full(w.Writer.DeleteRecord(ctx, name))
}

// full adds to the error of a full store the streams that fill it, as far as they are known yet.
func (w writer) full(err error) error {
	if !errors.Is(err, cluster.ErrFull) || w.t.store.Full == "" {
		return err
	}
	return fmt.Errorf("%w: %s; askback kill NAME --wait 0s deletes a log first", cluster.ErrFull, w.t.store.Full)
}
