package fold

import "github.com/askback/askback/internal/operator"

// takeRunning adds a value, and emits the result of its key.
func (f *task) takeRunning(v operator.Ref) {
	f.buf = f.key.Append(f.buf[:0], v) // first, since the key may be a part of v that add changes
	s := f.state(f.buf)
	f.add(s, v)
	f.emit(s)
}

// runningMark is a table of one entry, which says that all exported results have been emitted.
func (f *task) runningMark() operator.Table {
	return operator.Table{Name: "running", Scope: operator.OfStep, Notes: 1,
		Export: func(yield func([]byte, operator.Ref, ...int64)) { yield([]byte("emitted"), nil, operator.Flag(true)) },
		Import: func([]byte, operator.Ref, []int64) { f.emitted = true },
	}
}

// catchUp has a running fold emit the results that it has imported from another kind. That one owed
// them at a tick or at the end, and a key without a further value would never come out.
func (f *task) catchUp() {
	if f.Running && !f.emitted {
		f.putAll()
	}
}
