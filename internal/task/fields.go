package task

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/askback/askback/internal/task/unsaved"
)

// A fieldWatch looks for state that user code keeps in plain fields; see package unsaved.
type fieldWatch struct {
	watches []*unsaved.Watch
	looks   int
}

// earlyLooks is how often an operator is looked at between its first calls, so that the first snapshot can tell.
const earlyLooks = 256

// watchFields begins to watch the bolt, or those steps of the operator, that have no snapshot of their own.
func (l *loop) watchFields() {
	if !l.cfg.WatchFields || l.cfg.Task.Operator.System || !l.cfg.Rules.RefusesRisks() {
		return
	}
	watch := func(step string, op any) {
		if w := unsaved.New(step, op); w != nil && !isConnector(op) {
			l.fields.watches = append(l.fields.watches, w)
		}
	}
	if l.op.composed != nil {
		l.op.composed.Unsaved(watch)
	} else if l.op.bolt != nil && l.op.snapshotter == nil { // a spout has its position
		watch("", l.op.bolt)
	}
}

// isConnector reports whether the library has made an operator or a writer, which looks after its own fields.
func isConnector(op any) bool {
	t := reflect.TypeOf(op)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	of, own := strings.CutPrefix(t.PkgPath(), "github.com/askback/askback/")
	return own && !strings.HasSuffix(of, "_test") && strings.HasPrefix(strings.TrimPrefix(of, "internal/"), "connect")
}

// afterCall follows a call of the operator, or several.
func (f *fieldWatch) afterCall() {
	if f.looks < earlyLooks {
		f.look()
	}
}

func (f *fieldWatch) look() {
	f.looks++
	for _, w := range f.watches {
		w.Look()
	}
}

// findUnsaved returns an error if the snapshot that is about to begin would lack a field. Until then a replay computes
// the field again, and after the end of the input nothing needs it.
func (l *loop) findUnsaved() error {
	l.fields.look()
	for _, w := range l.fields.watches {
		if err := w.Err(); err != nil && !l.reads.finished {
			return fmt.Errorf("operator %q: %w", l.cfg.Task.Operator.Name, err)
		}
	}
	return nil
}
