package inspect

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
)

var errFixedPosition = errors.New("this source cannot go to any position: clear its state, and it begins where the program declares")

// reposition gives one task of a source the positions that are loaded. One without a key is for all
// partitions or tasks.
func (t *edited) reposition(e *savepoint.Entry) (err error) {
	at, was := positionOf(e), *e
	t.positions(&was, func(r Row) bool {
		for _, w := range t.keyless {
			if w.Key != nil && !shape.SameJSON(w.Key, r.Key) {
				continue
			}
			if w.met = true; shape.SameJSON(w.Value, r.Value) {
				continue
			}
			if at, err = t.moved(at, &r, w.Value); err != nil {
				err = w.fail(err)
				return false
			}
			e.Value = stored.AppendText([]byte{1}, at)
		}
		return true
	})
	return err
}

// moved returns a task's position with another value for one of its rows.
func (t *edited) moved(at []byte, r *Row, value json.RawMessage) ([]byte, error) {
	if t.Name == "Position()" {
		text, _ := typedKey(value)
		if own, ok := fromHex(text); ok {
			return own, nil
		}
		return nil, errors.New("want 0x and the digits of what the source's method Position returns")
	}
	var members, given map[string]json.RawMessage
	if json.Unmarshal(r.Value, &members) == nil && members != nil {
		if json.Unmarshal(value, &given) != nil || len(given) == 0 {
			return nil, fmt.Errorf("want some members of %.200s", r.Value)
		}
		for _, name := range slices.Sorted(maps.Keys(given)) {
			if members[name] == nil { // the source would pass over it
				return nil, fmt.Errorf("there is no member %.80q in %.200s", name, r.Value)
			}
			members[name] = given[name]
		}
	}
	if _, ok := partitions(at); !ok {
		return movedPlace(at, members)
	}
	name, _ := typedKey(r.Key)
	return source.Move(at, name, func(kind string) (json.RawMessage, error) {
		switch {
		case kind != "" && kind != "kafka": // their positions hold checksums of what was read
			return nil, errFixedPosition
		case members == nil:
			return json.Marshal(value)
		case kind == "kafka": // it is that of the record before
			members["epoch"] = json.RawMessage("-1")
		}
		return json.Marshal(members)
	})
}

// movedPlace undoes place. The task forgets what earlier tasks have read ahead of it.
func movedPlace(left []byte, members map[string]json.RawMessage) ([]byte, error) {
	form, rest, _ := bytes.Cut(left, []byte(" "))
	r, next := stored.Reader{B: rest}, uint64(0)
	var numbers []uint64
	switch string(form) {
	case "generate":
		if json.Unmarshal(members["next"], &next) != nil || next > math.MaxInt64 {
			return nil, errors.New("next: want 0 or more")
		}
		left, numbers = left[:len(form)+1], []uint64{r.Uvarint(), next}
	case "jetstream":
		if json.Unmarshal(members["next_sequence"], &next) != nil || next == 0 {
			return nil, errors.New("next_sequence: want 1 or more")
		}
		left = left[:len(form)+1+len(r.Bytes(17))]
		tasks, start, end, _, _ := r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
		if numbers = []uint64{tasks, min(start, next), end, next, 0}; len(r.B) > 0 {
			_, _ = r.Uvarint(), r.Uvarint() // without flags it counts the stream's holes anew; it leaves out nothing by time
			numbers = append(numbers, 0, 0, r.Uvarint(), r.Uvarint(), 0, 0, 0)
		}
	default:
		return nil, errFixedPosition
	}
	left = slices.Clone(left)
	for _, n := range numbers {
		left = binary.AppendUvarint(left, n)
	}
	return left, nil
}
