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

// passes counts a value, and reports whether the watch does not look at it.
func (w *watch) passes() bool {
	w.values++
	return w.values > watchFirst && w.values%watchEvery != 0
}

// call gives a value to the processor, and looks at it if it is its turn.
func (w *watch) call(l *lane, v operator.Ref) error {
	if w.passes() {
		return l.call(v)
	}
	return w.look(l, v)
}

func (w *watch) look(l *lane, v operator.Ref) error {
	if l.key != nil {
		w.key, w.on = l.key.Append(w.key[:0], v), true
		defer func() { w.on = false }()
	}
	return l.call(v)
}

// written is Text for a key that is written.
func (k *keys) written(w *watch) []byte {
	text := k.Text()
	if w.on && !bytes.Equal(text, w.key) {
		k.strays = true
	}
	return text
}
