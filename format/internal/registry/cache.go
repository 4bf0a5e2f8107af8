package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
)

const (
	maxCached = 1000 // when the cache is full, any one entry is dropped
	// An outage is not asked about by each of a thousand partitions, which a registry would answer with
	// its rate limit, nor an unknown id with each of its records.
	askAgain = time.Second
)

// A Key names a schema by its id, or else by its GUID.
type Key struct {
	ID   uint32
	GUID [16]byte
}

func (k Key) String() string {
	if g := k.GUID; g != [16]byte{} {
		return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
	}
	return fmt.Sprint(k.ID)
}

// A Cache holds what a format has made of each schema id. All decoders of the format share it, so a
// thousand partitions ask once. It is read without a lock.
type Cache[V any] struct {
	load    func(context.Context, Key) (V, error)
	entries atomic.Pointer[map[Key]*entry[V]] // copied to be changed
	last    atomic.Pointer[entry[V]]          // the newest of them, which is found faster
	turn    chan struct{}                     // of the one who loads
}

type entry[V any] struct {
	id    Key
	value V
	err   error
	until time.Time // zero: for good
	// Lax reports that it was loaded under the rules of an earlier release, which skip some checks.
	lax bool
}

// NewCache returns a cache that calls load. It keeps errors too, but an outage only briefly.
func NewCache[V any](load func(ctx context.Context, id Key) (V, error)) *Cache[V] {
	c := &Cache[V]{load: load, turn: make(chan struct{}, 1)}
	c.entries.Store(&map[Key]*entry[V]{})
	return c
}

// Of returns the entry for the id that a record begins with, and what follows the id. If the record came
// with its id in a header, that stands for its beginning.
func (c *Cache[V]) Of(ctx context.Context, header, record []byte) (v V, rest []byte, err error) {
	const remedy = "it is not in the wire format of a schema registry"
	var id Key
	switch {
	case header == nil && len(record) >= 5 && record[0] == 0:
		id.ID, rest = binary.BigEndian.Uint32(record[1:]), record[5:]
	case len(header) >= 17 && header[0] == 1:
		id.GUID, rest = [16]byte(header[1:]), header[17:]
	case len(header) >= 5 && header[0] == 0:
		id.ID, rest = binary.BigEndian.Uint32(header[1:]), header[5:]
	case header != nil:
		return v, nil, fmt.Errorf("the record's header for the schema id holds %.20x, which is no id", header)
	case len(record) > 0 && record[0] != 0:
		return v, nil, fmt.Errorf("the record begins with the byte 0x%02x, and not with 0: %s", record[0], remedy)
	default:
		return v, nil, fmt.Errorf("the record has %d bytes, too few for a schema id: %s", len(record), remedy)
	}
	if v, err = c.Get(ctx, id); err != nil {
		err = fmt.Errorf("schema %v: %w", id, err)
	}
	return v, rest, err
}

// Get returns the entry for an id.
func (c *Cache[V]) Get(ctx context.Context, id Key) (v V, err error) {
	if e := c.find(ctx, id); e != nil {
		return e.value, e.err
	}
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return v, bolt.Outage(ctx.Err())
	}
	if e := c.find(ctx, id); e != nil {
		return e.value, e.err
	}
	v, err = c.load(ctx, id)
	if err != nil && ctx.Err() != nil || bolt.IsPermanent(err) {
		return v, err
	}
	e := &entry[V]{id: id, value: v, err: err, lax: !rules.FromContext(ctx).RefusesRisks()}
	if errors.Is(err, ErrUnknown) || bolt.IsOutage(err) {
		e.until = time.Now().Add(askAgain)
	}
	entries := maps.Clone(*c.entries.Load())
	for other := range entries {
		if len(entries) < maxCached {
			break
		}
		delete(entries, other)
	}
	entries[id] = e
	c.entries.Store(&entries)
	c.last.Store(e)
	return v, err
}

func (c *Cache[V]) find(ctx context.Context, id Key) *entry[V] {
	e := c.last.Load()
	if e == nil || e.id != id {
		e = (*c.entries.Load())[id]
	}
	if e != nil && e.lax && rules.FromContext(ctx).RefusesRisks() {
		return nil
	}
	if e != nil && (e.until.IsZero() || time.Now().Before(e.until)) {
		return e
	}
	return nil
}
