package source

import (
	"bytes"
	"encoding"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/spout"
)

// The position of a task is its table:
//
//	"partitions" version  tasks  flags  atOnce  nextID  newest watermark  count  partition …  notes
//	partition: id  name  group  id+1 of the one before  flags  base  clock (3 times)  position as JSON
//	notes, unless there are none: count  inherited …  own  units, unless nothing is left  loss, if there is one
//
// Numbers are varints, and texts follow their length.
var positionForm = fmt.Append(nil, "partitions", stored.Partitions, " ")

// The flags of a table, and of a partition.
const (
	flagListed, flagEnded    = 1, 1
	flagFinal, flagIdle      = 2, 2
	flagGrouped, flagGivenUp = 4, 4
)

func flag(on bool, bit byte) byte {
	if on {
		return bit
	}
	return 0
}

// appendPosition appends the table of one of so many tasks.
func (t *table) appendPosition(dst []byte, tasks int) ([]byte, error) {
	dst = binary.AppendUvarint(append(dst, positionForm...), uint64(tasks))
	dst = binary.AppendUvarint(t.appendListing(dst), t.nextID)
	dst = binary.AppendVarint(dst, t.clocks.Newest)
	size := 0
	for _, p := range t.all {
		at, _ := p.position() // append has the error
		size += len(p.name) + len(p.group) + len(at) + 48
	}
	dst = slices.Grow(binary.AppendUvarint(dst, uint64(len(t.all))), size)
	for _, p := range t.all {
		var err error
		if dst, err = p.append(dst); err != nil {
			return nil, err
		}
	}
	return t.appendNotes(dst), nil
}

func (t *table) appendListing(dst []byte) []byte {
	return binary.AppendUvarint(append(dst, flag(t.listed, flagListed)|flag(t.final, flagFinal)|flag(t.grouped, flagGrouped)), uint64(t.atOnce))
}

func (t *table) decodeListing(r *position.Reader) {
	flags := r.Byte()
	t.grouped = flags&flagGrouped != 0
	t.listed, t.final, t.atOnce = flags&flagListed != 0, flags&flagFinal != 0, int(min(r.Uvarint(), MaxPartitions))
}

func (p *partition) append(dst []byte) ([]byte, error) {
	after := uint64(0)
	if p.after != nil {
		after = p.after.id + 1
	}
	dst = stored.AppendText(stored.AppendText(binary.AppendUvarint(dst, p.id), p.name), p.group)
	flags := flag(p.ended, flagEnded) | flag(p.idle, flagIdle) | flag(p.givenUp, flagGivenUp)
	dst = append(binary.AppendUvarint(dst, after), flags)
	for _, n := range []int64{p.base, p.clock.Next, p.clock.Last, p.clock.Leap} {
		dst = binary.AppendVarint(dst, n)
	}
	at, err := p.position()
	return stored.AppendText(dst, at), err
}

// decodePartition adds the partition that comes next in r. No lister runs meanwhile.
func (t *table) decodePartition(r *position.Reader) (*partition, error) {
	p := &partition{id: r.Uvarint(), name: string(r.Text()), group: string(r.Text())}
	after, flags := r.Uvarint(), r.Byte()
	p.ended, p.idle, p.base = flags&flagEnded != 0, flags&flagIdle != 0, r.Varint()
	p.givenUp = flags&flagGivenUp != 0
	p.clock = eventtime.Clock{Next: r.Varint(), Last: r.Varint(), Leap: r.Varint(), Partition: p.name}
	at := r.Text()
	i, follows := t.index(after - 1)
	if r.Bad || p.id < t.nextID || p.id == math.MaxUint64 || after != 0 && (!follows || t.all[i].ended) {
		return nil, errPosition
	}
	if before := t.byName[p.name]; before != nil && !before.ended { // a name comes again only when its partition has ended
		return nil, errPosition
	}
	if after != 0 {
		p.after = t.all[i]
	}
	var err error
	if p.at, err = t.decodePosition(p.name, at); err != nil {
		return nil, err
	}
	t.add(p)
	return p, nil
}

func (t *table) decodePosition(partition string, text []byte) (Position, error) {
	at := reflect.New(t.positions)
	if err := json.Unmarshal(text, at.Interface()); err != nil {
		return Position{}, bolt.Permanent(fmt.Errorf("%w: partition %s is at %.200s, which is no %v (%v): go on with the connector that has stored it, or give the source another name",
			spout.ErrPosition, partition, text, t.positions, err))
	}
	return Position{offsetOf(at.Elem()), at.Interface()}, nil
}

var errPosition = bolt.Permanent(fmt.Errorf("%w: it is not that of a source with partitions: go on with the source that has stored it, or give this one another name", spout.ErrPosition))

// decode reads the result of appendPosition.
func (t *table) decode(at []byte, tasks int) error {
	t.reset()
	rest, ok := bytes.CutPrefix(at, positionForm)
	r := &position.Reader{B: rest}
	if were := r.Uvarint(); !ok || r.Bad {
		return errPosition
	} else if were != uint64(tasks) {
		return bolt.Permanent(fmt.Errorf("%w: it was made by one of %d tasks, and there are %d now", spout.ErrPosition, were, tasks))
	}
	t.decodeListing(r)
	nextID := r.Uvarint()
	t.clocks.Newest = r.Varint()
	for range r.Uvarint() {
		if _, err := t.decodePartition(r); err != nil {
			return err
		}
	}
	t.decodeNotes(r)
	if r.Bad || len(r.B) > 0 || nextID < t.nextID {
		return errPosition
	}
	t.nextID = nextID
	return nil
}

// checkStorable refuses a type of positions of which JSON would keep only a part. A restored task
// would begin elsewhere without a word.
func checkStorable(t reflect.Type) error {
	if t.Kind() == reflect.Pointer {
		return fmt.Errorf("connect: the position %v is a pointer, so that batches would share it: take %v", t, t.Elem())
	}
	if part := lostInJSON(t, t.String(), map[reflect.Type]bool{}); part != "" {
		return fmt.Errorf("connect: a position is stored as JSON, which would not keep %s: export it, and give it a plain type", part)
	}
	return nil
}

// lostInJSON returns the path of a part of a type that JSON does not bring back; "" if there is none.
func lostInJSON(t reflect.Type, path string, seen map[reflect.Type]bool) string {
	p := reflect.PointerTo(t)
	if seen[t] || p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return ""
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return path
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return lostInJSON(t.Elem(), path, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			name := path + "." + f.Name
			if f.Tag.Get("json") == "-" { // declared so
				continue
			}
			if !f.IsExported() && !(f.Anonymous && f.Type.Kind() == reflect.Struct) {
				return name
			}
			if lost := lostInJSON(f.Type, name, seen); lost != "" {
				return lost
			}
		}
	}
	return ""
}
