package clustersim

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/lease"
)

// A bucket is a model of the JetStream bucket: keys with revisions, writes that are conditional on the revision of a key,
// a lease that expires, and ids by which a message is stored once.
type bucket struct {
	w        *World
	revision uint64
	keys     map[string]entry
	ids      map[string]uint64 // revisions of stored messages
	undo     []change          // the newest writes, oldest first, which a power cut may take back
	slow     time.Duration     // until then each request takes long
	leader   time.Duration     // until then no server leads it
	full     time.Duration     // until then it has no room; a removal takes none
}

// An entry is the newest value of a key.
type entry struct {
	revision uint64
	gone     bool
	claim    lease.Claim     // of lease and epoch
	record   *cluster.Record // of a topology; nil if it is gone
	host     *cluster.Host   // of a supervisor
	expires  time.Duration   // 0: never
	by       uint64          // the epoch of its writer
}

// ofTopology returns the entry as the readers of a topology's key see it.
func (e entry) ofTopology(key string) cluster.Change {
	return cluster.Change{Name: strings.TrimPrefix(key, recordKey), Record: e.record, Revision: e.revision}
}

type change struct {
	key    string
	before entry
	id     string
}

// Keys of the bucket.
const (
	leaseKey  = "lease"
	epochKey  = "epoch"
	recordKey = "topology."
	hostKey   = "supervisor."
)

// maxUndo bounds the writes that a power cut can take back.
const maxUndo = 16

func newBucket(w *World) *bucket {
	b := &bucket{w: w, keys: map[string]entry{}, ids: map[string]uint64{}}
	w.at(time.Second, b.expire)
	return b
}

// expire removes a lease that has run out: the server looks once a second.
func (b *bucket) expire() {
	if e := b.keys[leaseKey]; e.expires > 0 && !e.gone && b.w.now >= e.expires {
		b.set(leaseKey, entry{gone: true}, "")
	}
	b.w.at(time.Second, b.expire)
}

// away reports whether no server leads the bucket's stream.
func (b *bucket) away() bool { return b.w.now < b.leader }

// slowness is how long the server takes for a request.
func (b *bucket) slowness() time.Duration {
	if b.w.now < b.slow {
		return b.w.between(100*time.Millisecond, 1200*time.Millisecond)
	}
	return 0
}

// reading returns the request for the lease or the epoch.
func (b *bucket) reading(key string) func() (lease.Value, error) {
	return func() (lease.Value, error) {
		e := b.keys[key]
		return lease.Value{Revision: e.revision, Gone: e.gone, Claim: e.claim}, nil
	}
}

// put stores an entry if the revision of a key is the expected one. A message with an id is stored once.
func (b *bucket) put(key string, e entry, id, conditionKey string, expected uint64) (uint64, error) {
	if revision := b.ids[id]; id != "" && revision > 0 {
		return revision, nil
	}
	if b.keys[conditionKey].revision != expected && !(b.w.bug(NoEpochCondition) && conditionKey == epochKey && key != epochKey) {
		return 0, lease.ErrConflict
	}
	if b.w.now < b.full && !e.gone {
		return 0, cluster.ErrFull
	}
	b.w.oracle.write(key, &e)
	return b.set(key, e, id), nil
}

func (b *bucket) set(key string, e entry, id string) uint64 {
	if b.undo = append(b.undo, change{key, b.keys[key], id}); len(b.undo) > maxUndo {
		b.undo = b.undo[1:]
	}
	b.revision++
	e.revision = b.revision
	b.keys[key] = e
	if id != "" {
		b.ids[id] = e.revision
	}
	b.hint(key)
	return e.revision
}

// hint has the candidates read the lease, and the supervisors read the records. Hints may be lost.
func (b *bucket) hint(key string) {
	switch {
	case key == leaseKey:
		for _, n := range b.w.nimbuses {
			b.w.send(nil, n.node, n.entry(n.wake))
		}
	case strings.HasPrefix(key, recordKey):
		for _, h := range b.w.hosts {
			if s := h.supervisor; s.alive {
				revision := b.revision
				b.w.send(nil, s.node, s.entry(func() { s.hint(revision) }))
			}
		}
	}
}

// records returns the topologies, oldest first. Those of other processes do not share what the writer may change.
func (b *bucket) records() (all []cluster.Change) {
	for key, e := range b.keys {
		if strings.HasPrefix(key, recordKey) && !e.gone {
			all = append(all, e.ofTopology(key))
		}
	}
	slices.SortFunc(all, func(a, b cluster.Change) int { return cmp.Compare(a.Revision, b.Revision) })
	return all
}

// hosts returns the supervisors that have joined.
func (b *bucket) hosts() (all []cluster.Host) {
	for _, key := range slices.Sorted(maps.Keys(b.keys)) {
		if e := b.keys[key]; strings.HasPrefix(key, hostKey) && !e.gone {
			all = append(all, *e.host)
		}
	}
	return all
}

// topology returns the newest entry of a topology's key.
func (b *bucket) topology(key string) cluster.Change { return b.keys[key].ofTopology(key) }

// newer returns the entries of topologies from a revision on, as a replica has them that lacks the newest ones, and the
// revision to go on from.
func (b *bucket) newer(from, lacks uint64) (all []cluster.Change, next uint64) {
	upTo := b.revision - min(lacks, b.revision)
	older := map[string]entry{}
	for i := len(b.undo) - 1; i >= 0 && b.revision-uint64(len(b.undo)-1-i) > upTo; i-- {
		older[b.undo[i].key] = b.undo[i].before
	}
	for key, e := range b.keys {
		if before, lagging := older[key]; lagging {
			e = before
		}
		if strings.HasPrefix(key, recordKey) && e.revision >= from {
			all = append(all, e.ofTopology(key))
		}
	}
	slices.SortFunc(all, func(a, b cluster.Change) int { return cmp.Compare(a.Revision, b.Revision) })
	return all, max(from, upTo+1)
}

// epoch returns the newest epoch.
func (b *bucket) epoch() uint64 { return b.keys[epochKey].claim.Epoch }

// stored returns a record as its reader decodes it: the times of the wall clock, and nothing shared with the writer.
func stored(r *cluster.Record) *cluster.Record {
	c := *r
	c.Submitted, c.Since, c.KillAt = c.Submitted.Round(0), c.Since.Round(0), c.KillAt.Round(0)
	c.Placement = slices.Clone(c.Placement)
	for i := range c.Placement {
		p := &c.Placement[i]
		p.Tasks = slices.Clone(p.Tasks)
		if l := p.Lost; l != nil {
			p.Lost = &cluster.Loss{Cause: l.Cause, LastSeen: l.LastSeen.Round(0), DetectedAt: l.DetectedAt.Round(0)}
			p.Lost.Silent = l.Silent // only the oracle reads it
		}
	}
	return &c
}

// forget takes the newest writes back.
func (b *bucket) forget(n int) {
	for ; n > 0; n-- {
		c := b.undo[len(b.undo)-1]
		b.undo = b.undo[:len(b.undo)-1]
		if b.keys[c.key] = c.before; c.before.revision == 0 {
			delete(b.keys, c.key)
		}
		delete(b.ids, c.id)
		b.revision--
	}
}
