package operator

// The functions of fused steps keep no account of where they are: that would cost as much as many steps do. A panic is tried once
// more, and the next incarnation of the task, in the same process, keeps it. So the error with which a task fails names the step
// and its value. An operator that is restarted only once keeps account from the start.

// A place is a step with the value that it is given.
type place struct {
	step  string
	value func() string // in words; nil: it has none
}

// traced returns the push as one that notes the step's place while it runs. After a panic it stays noted.
func (p Push) traced(x *Instance, step string, t *Type) Push {
	own := t.Make() // one for all: there is no allocation per value
	at := &place{step, func() string { return t.summary(own) }}
	return Push{At: func(v Ref) {
		before := x.at
		t.Set(own, v)
		x.at = at
		p.At(v)
		x.at = before
	}}
}

// Culprit returns the step that has panicked, and its value in words; "" if the operator has one step, or if they are not known yet.
// The runtime asks for it after a panic.
func (x *Instance) Culprit() (step, value string) {
	known := x.op.Traced.Swap(true)
	at := x.at
	if at == nil && known && x.steps[0].Reading != nil {
		at = &place{step: x.steps[0].Name} // the reader itself
	}
	if at == nil || len(x.steps) == 1 {
		return "", ""
	}
	if at.value != nil {
		value = at.value()
	}
	return at.step, value
}
