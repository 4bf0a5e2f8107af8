package window

import (
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/rules"
)

// A Last describes count windows: the last Size values of a key, after Every so many.
type Last[T, A any] struct {
	Size, Every int
	Key         *operator.Keying
	Add         func(acc *A, v T)
	Merge       func(into, from *A)
	Under       func(rules.Rules) Last[T, A] // returns what it is under some rules
	Emit        func(key []byte, acc *A)     // may use the accumulator up
}

// Count makes the step.
func Count[T, A any](x operator.Host, of Last[T, A]) *operator.Part {
	w := &countWindows[T, A]{Last: of, x: x, key: of.Key.Keyer(), slice: int(timeline.GCD(int64(of.Size), int64(of.Every)))}
	return &operator.Part{Ports: []operator.Push{operator.InPlace(w.take)}, Prepare: w.prepare, Finish: w.finish}
}

// countWindows are those of one task.
type countWindows[T, A any] struct {
	Last[T, A]
	x     operator.Host
	key   *operator.Keyer
	slice int           // values
	open  *operator.Map // a countWindow for each key
	acc   A
}

func (w *countWindows[T, A]) prepare(ctx bolt.Context) (err error) {
	w.Last = w.Under(w.x.Rules())
	w.open, err = operator.OpenMap(ctx, "windows", reflect.TypeFor[countWindow[A]]())
	w.x.Exports(w.open.ByKey("windows"))
	return err
}

// A countWindow is the next window of a key.
type countWindow[A any] struct {
	Fresh  int // values that are in no result
	Slices []A // oldest first
}

func (w *countWindows[T, A]) take(v *T) {
	if w.x.Failed() {
		return
	}
	key := w.key.Text(operator.RefTo(v))
	o := operator.As[countWindow[A]](w.open.At(key))
	if o.Fresh%w.slice == 0 {
		o.Slices = append(o.Slices, *new(A))
	}
	w.Add(&o.Slices[len(o.Slices)-1], *v)
	if o.Fresh++; o.Fresh == w.Every {
		w.emit(key, o)
	}
}

// emit emits the result of a window, and drops the slices that the next one does not have.
func (w *countWindows[T, A]) emit(key []byte, o *countWindow[A]) {
	if w.Size == w.Every {
		w.acc = o.Slices[0]
		w.open.Delete(operator.View(key))
	} else {
		w.acc = *new(A)
		for i := range o.Slices {
			w.Merge(&w.acc, &o.Slices[i])
		}
		o.Fresh, o.Slices = 0, slices.Delete(o.Slices, 0, max(0, len(o.Slices)-(w.Size-w.Every)/w.slice))
	}
	w.Emit(key, &w.acc)
}

func (w *countWindows[T, A]) finish() {
	for number, key, o := w.open.From(0); o != nil && !w.x.Failed(); number, key, o = w.open.From(number + 1) {
		if text := []byte(key); operator.As[countWindow[A]](o).Fresh > 0 {
			w.emit(text, operator.As[countWindow[A]](w.open.At(text))) // at, since emit changes it
		}
	}
}
