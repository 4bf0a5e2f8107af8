package relation

import (
	"bytes"
	"errors"

	"github.com/askback/askback/internal/operator/bag"
)

// faults are bags of faults. An item is an ID and a text, and a bag has one item for each ID.
type faults struct {
	bags *bag.Bags
	at   bag.Cursor
	item []byte
}

// add adds to the weight of an ID, and returns by how much the number of items has changed.
func (f *faults) add(name, id, text []byte, n int64) (more int64) {
	f.at.Seek(f.bags, name, id)
	if bytes.HasPrefix(f.at.Item, id) {
		f.item = append(f.item[:0], f.at.Item...)
	} else {
		f.item = append(append(f.item[:0], id...), text...)
		more = 1
	}
	if f.bags.Add(name, f.item, n) == 0 {
		more = -1
	}
	return more
}

// weight returns that of an ID.
func (f *faults) weight(name, id []byte) int64 {
	f.at.Seek(f.bags, name, id)
	if !bytes.HasPrefix(f.at.Item, id) {
		return 0
	}
	return f.at.Weight
}

// all yields the faults of a bag with their weights.
func (f *faults) all(name []byte) func(yield func(*Fault, int64) bool) {
	return func(yield func(*Fault, int64) bool) {
		var c bag.Cursor
		for c.First(f.bags, name); c.Valid(); c.Next() {
			if !yield(&Fault{ID: [faultID]byte(c.Item), Text: string(c.Item[faultID:])}, c.Weight) {
				return
			}
		}
	}
}

// first returns the error of one fault of a bag; nil if it is empty.
func (f *faults) first(name []byte) error {
	for fault := range f.all(name) {
		return errors.New(fault.Text)
	}
	return nil
}
