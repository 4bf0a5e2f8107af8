package keyed

import (
	"fmt"
	"math"
	"slices"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
)

// Load implements changelog.Backend. It begins afresh after a fault, too.
func (d *diskStore) Load(base []changelog.File, from changelog.Source) error {
	return d.LoadKept("", base, from)
}

// Kept implements changelog.Keeper.
func (d *diskStore) Kept() []string { return d.settings.Kept(d.at.Dir) }

// LoadKept implements changelog.Keeper.
func (d *diskStore) LoadKept(label string, base []changelog.File, from changelog.Source) error {
	d.empty()
	if d.err = nil; len(base) == 0 && label == "" {
		return nil
	}
	if err := d.openEngine(label, base, from); err != nil {
		return err
	}
	heads, ok := d.engine.Get(headsRow)
	if !ok {
		d.fail(fmt.Errorf("%w: a base of state on disk does not list its maps", changelog.ErrDamaged))
	}
	return d.Apply(slices.Clone(heads))
}

// Apply implements changelog.Backend.
func (d *diskStore) Apply(piece []byte) error {
	for r := (stored.Reader{B: piece}); len(r.B) > 0 && d.err == nil; {
		if op, key, row := r.Byte(), r.Text(), r.Text(); r.Bad {
			d.fail(errDiskPiece)
		} else {
			d.perform(op, key, row)
			d.count(len(key) + len(row))
		}
	}
	// The caches are empty. In their room the engine gathers changes, and writes a hot key only once.
	d.commitAbove(d.settings.Cache / 2)
	return d.Err()
}

// Loaded implements changelog.Backend.
func (d *diskStore) Loaded() error {
	d.commit()
	d.debt.frozen = d.debt.work
	for _, h := range d.caches {
		h.head.id = 0
	}
	for _, h := range d.caches {
		if err := h.bind(); err != nil {
			return fmt.Errorf("restore map %q: %w", h.m.name, err)
		}
	}
	return d.Err()
}

// Adopt implements changelog.Backend.
func (d *diskStore) Adopt(from changelog.Backend) (bool, error) {
	warm, ok := from.(*diskStore)
	if !ok || warm.Err() != nil {
		return false, nil
	}
	d.empty()
	d.setEngine(warm.engine)
	d.heads, d.debt, d.err = warm.heads, warm.debt, nil
	warm.setEngine(nil)
	warm.empty()
	return true, d.Loaded()
}

// open makes a new table the cache of its map.
func (d *diskStore) open(m *Map) error {
	m.disk = &cache{d: d, m: m}
	if err := m.disk.bind(); err != nil {
		return err
	}
	d.caches = append(d.caches, m.disk)
	return nil
}

// unopened returns the names of the stored maps that are not open. D may be nil.
func (d *diskStore) unopened() (names []string) {
	if d == nil {
		return nil
	}
	for _, head := range d.heads {
		if !slices.ContainsFunc(d.caches, func(h *cache) bool { return h.m.name == head.name }) {
			names = append(names, head.name)
		}
	}
	return names
}

func (d *diskStore) unusedID() (id uint64) {
	for _, head := range d.heads {
		id = max(id, head.id)
	}
	for _, h := range d.caches {
		id = max(id, h.head.id)
	}
	return id + 1
}

// bind empties the cache, and puts it in front of what is stored under its map's name.
func (h *cache) bind() (err error) {
	m := h.m
	h.empty()
	if stored := h.d.headNamed(m.name); stored != nil {
		h.head = stored.clone()
	} else {
		h.head = mapHead{id: h.d.unusedID(), name: m.name, keys: m.kind.name}
	}
	head := &h.head
	m.len, m.nextSeq, h.floor = 0, head.next, m.floorAt(head.next)
	h.readers = make([]valueKind, len(head.kinds))
	for i, k := range head.kinds {
		if m.len += int(k.rows); k.rows == 0 && i != head.latest {
			continue
		}
		if h.readers[i], err = m.valuesNamed(k.name); err != nil {
			return err
		}
	}
	if head.latest = slices.IndexFunc(head.kinds, func(k kindRows) bool { return k.name == m.value.name }); head.latest < 0 {
		head.latest = len(head.kinds)
		head.kinds, h.readers = append(head.kinds, kindRows{name: m.value.name}), append(h.readers, valueKind{})
	}
	h.readers[head.latest] = m.value
	return h.checkKeys()
}

// checkKeys returns an error if the map's type cannot hold a stored key.
func (h *cache) checkKeys() (err error) {
	kind, id := &h.m.kind, h.head.id
	if h.head.keys != kind.name {
		return fmt.Errorf("%w: its keys are %.40q, not %s: %s", ErrKind, h.head.keys, kind.name, keepType)
	}
	if kind.text || kind.wide || h.d.engine == nil {
		return nil
	}
	from, to := appendRowOf(nil, id, keyRows, math.MaxUint32+1), appendRows(nil, id, keyRows+1)
	if kind.signed {
		from, to = appendRowOf(nil, id, keyRows, math.MaxInt32+1), appendRowOf(nil, id, keyRows, 1<<64+math.MinInt32)
	}
	h.d.engine.Scan(from, to, func(_, _ []byte) bool {
		err = fmt.Errorf("%w: a key does not fit %s32: %s", ErrKind, kind.name, keepType)
		return false
	})
	return err
}
