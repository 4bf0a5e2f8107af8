package process

import (
	"bytes"

	"github.com/askback/askback/internal/operator"
)

// A watch finds states and timers that are written under other keys than those of the values. These cannot be
// divided among tasks by their keys. It looks at a task's first values, and at a sample of the later ones, since it must
// compute their keys again.
type watch struct {
	values uint64
	on     bool   // during a call that it looks at
	key    []byte // of that call's value
}

const (
	watchFirst = 1024
	watchEvery = 61 // a prime, so that inputs which take turns are all seen
)

// around returns the call of a port whose values come by key, with the watch on it.
func (w *watch) around(call func(operator.Ref) error, by *operator.Keying) func(operator.Ref) error {
	if by == nil {
		return call
	}
	keyer := by.Keyer()
	return func(v operator.Ref) error {
		if w.values++; w.values > watchFirst && w.values%watchEvery != 0 {
			return call(v)
		}
		w.key, w.on = keyer.Append(w.key[:0], v), true
		defer func() { w.on = false }()
		return call(v)
	}
}

// written is Text for a key that is written.
func (k *keys) written(w *watch) []byte {
	text := k.Text()
	if w.on && !bytes.Equal(text, w.key) {
		k.strays = true
	}
	return text
}
