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
)

const (
	maxCached = 1000 // when the cache is full, any one entry is dropped
	// An outage is not asked about by each of a thousand partitions, which a registry would answer with
	// its rate limit, nor an unknown id with each of its records.
	askAgain = time.Second
)

// A Cache holds what a format has made of each schema id. All decoders of the format share it, so a
// thousand partitions ask once. It is read without a lock.
type Cache[V any] struct {
	load    func(context.Context, uint32) (V, error)
	entries atomic.Pointer[map[uint32]*entry[V]] // copied to be changed
	turn    chan struct{}                        // of the one who loads
}

type entry[V any] struct {
	value V
	err   error
	until time.Time // zero: for good
}

// NewCache returns a cache that calls load. It keeps errors too, but an outage only briefly.
func NewCache[V any](load func(ctx context.Context, id uint32) (V, error)) *Cache[V] {
	c := &Cache[V]{load: load, turn: make(chan struct{}, 1)}
	c.entries.Store(&map[uint32]*entry[V]{})
	return c
}

// Of returns the entry for the id that a record begins with, and the rest of the record.
func (c *Cache[V]) Of(ctx context.Context, record []byte) (v V, rest []byte, err error) {
	const remedy = "it is not in the wire format of a schema registry"
	switch {
	case len(record) > 0 && record[0] != 0:
		return v, nil, fmt.Errorf("the record begins with the byte 0x%02x, and not with 0: %s", record[0], remedy)
	case len(record) < 5:
		return v, nil, fmt.Errorf("the record has %d bytes, too few for a schema id: %s", len(record), remedy)
	}
	id := binary.BigEndian.Uint32(record[1:])
	if v, err = c.Get(ctx, id); err != nil {
		err = fmt.Errorf("schema %d: %w", id, err)
	}
	return v, record[5:], err
}

// AppendID appends what a record begins with: a zero, and the id of its schema.
func AppendID(dst []byte, id uint32) []byte { return binary.BigEndian.AppendUint32(append(dst, 0), id) }

// Get returns the entry for an id.
func (c *Cache[V]) Get(ctx context.Context, id uint32) (v V, err error) {
	if e := c.find(id); e != nil {
		return e.value, e.err
	}
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return v, bolt.Outage(ctx.Err())
	}
	if e := c.find(id); e != nil {
		return e.value, e.err
	}
	v, err = c.load(ctx, id)
	if err != nil && ctx.Err() != nil || bolt.IsPermanent(err) {
		return v, err
	}
	e := &entry[V]{value: v, err: err}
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
	return v, err
}

func (c *Cache[V]) find(id uint32) *entry[V] {
	if e := (*c.entries.Load())[id]; e != nil && (e.until.IsZero() || time.Now().Before(e.until)) {
		return e
	}
	return nil
}
