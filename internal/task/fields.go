package task

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/task/fields"
)

// plainFields holds the plain fields of the operator's user code; see package fields.
type plainFields struct {
	shared fields.Shared
	steps  []*stepFields
	muted  bool // sinks are not run, and need none
}

// A stepFields is the plain fields of one step that has no snapshot of its own.
type stepFields struct {
	operator.Fields
	name string
	set  *fields.Set // nil if the step's code can have none
}

// unsaved calls yield for the user code of each step that has no snapshot of its own. A spout has its position, and a
// sink that recognizes message ids reads what it has written from outside: older values would make it write again.
func (r *resolved) unsaved(name string, yield func(step string, user any)) {
	pass := func(step string, user any) {
		switch user.(type) {
		case bolt.Identifier, operator.Identifier:
		default:
			yield(step, user)
		}
	}
	if r.composed != nil {
		r.composed.Unsaved(pass)
	} else if r.bolt != nil && r.snapshotter == nil {
		pass(name, r.bolt)
	}
}

func (l *loop) savesFields() bool { return l.cfg.SaveFields && !l.cfg.Task.Operator.System }

// findShared compares the operator, before Prepare, with another result of its factory.
func (l *loop) findShared() {
	op, users := l.cfg.Task.Operator, map[string]any{}
	l.op.unsaved(op.Name, func(step string, user any) {
		if l.savesFields() && fields.Covers(user) {
			users[step] = user
		}
	})
	l.fields.shared = fields.NewShared()
	if len(users) == 0 {
		return
	}
	twin := resolve(nil, op.Sample)
	if op.Spout != nil {
		twin = newOperator(op)
	}
	twin.unsaved(op.Name, func(step string, other any) { l.fields.shared.Find(users[step], other) })
}

// recordFields follows Prepare. What differs from the fields as they are now is state.
func (l *loop) recordFields(muted bool) {
	l.fields.muted = muted
	if !l.savesFields() {
		return
	}
	l.op.unsaved(l.cfg.Task.Operator.Name, func(step string, user any) {
		s := &stepFields{name: step}
		if fields.Covers(user) {
			s.set = fields.New(user, l.fields.shared)
		}
		s.Save, s.Restore = func() ([]byte, error) { return l.saveStep(s) }, s.restore
		l.fields.steps = append(l.fields.steps, s)
	})
}

// saveStep returns the changed fields of a step; nil if there are none. One that cannot be saved is no error after the
// end of the input, when nothing needs it, or in a job of release 0.4, which must still be drained.
func (l *loop) saveStep(s *stepFields) (data []byte, err error) {
	if s.set == nil {
		return nil, nil
	}
	data, s.Names, err = s.set.Save()
	s.Changed = data != nil
	if err == nil || l.reads.finished || !l.cfg.Rules.RefusesRisks() {
		return data, nil
	}
	return nil, bolt.Permanent(err)
}

func (s *stepFields) restore(data []byte) error {
	if s.set == nil || len(data) == 0 {
		return nil
	}
	s.Changed = true
	return s.set.Restore(data)
}

// appendFields appends the changed fields of all steps to a snapshot, as one text: each step's name, and its fields.
// The time and chance of Prepare come first.
func (l *loop) appendFields(b []byte) ([]byte, error) {
	all := l.opening.append(l.preparation.text())
	for _, s := range l.fields.steps {
		data, err := s.Save()
		if err != nil {
			return nil, fmt.Errorf("step %q: %w", s.name, err)
		}
		if data != nil {
			all = stored.AppendText(stored.AppendText(all, s.name), data)
		}
	}
	return stored.AppendText(b, all), nil
}

// cutFields returns the text of appendFields in the core's part of a snapshot, and what follows it.
func cutFields(own []byte) (text, rest []byte, err error) {
	if _, rest, err = cutRules(own); err != nil || own[0] < coreWithRules {
		return nil, rest, err
	}
	text, rest, ok := stored.CutText(rest)
	if !ok {
		return nil, nil, fmt.Errorf("%w: its plain fields are cut short", ErrSnapshot)
	}
	return text, rest, nil
}

// restoreFields reads the text of appendFields.
func (l *loop) restoreFields(text []byte) error {
	if !l.savesFields() {
		return nil
	}
	_, text = cutPrepared(text)
	for r := (stored.Reader{B: text}); len(r.B) > 0; {
		name, data := string(r.Text()), r.Text()
		if r.Bad {
			return fmt.Errorf("%w: its plain fields are cut short", ErrSnapshot)
		}
		if name == openingName {
			l.opening.earlier = slices.Clone(data)
			continue
		}
		var err error
		if i := slices.IndexFunc(l.fields.steps, func(s *stepFields) bool { return s.name == name }); i >= 0 {
			err = l.fields.steps[i].restore(data)
		} else if !l.fields.muted {
			err = operator.ErrNoFields
		}
		if err != nil {
			return bolt.Permanent(fmt.Errorf("step %q: %w: declare it as it was, or give a field up by the tag "+
				"`askback:\"transient\"`; the earlier program can go on from this log", name, err))
		}
	}
	return nil
}

// isConnector reports whether the library has made an operator or a writer.
func isConnector(op any) bool {
	t := reflect.TypeOf(op)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	of, own := strings.CutPrefix(t.PkgPath(), "github.com/askback/askback/")
	return own && !strings.HasSuffix(of, "_test") && strings.HasPrefix(strings.TrimPrefix(of, "internal/"), "connect")
}
