package executor

// Wake makes a task that sleeps look at Config.Trial.
func (e *Executor) Wake() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if in := e.current; in != nil {
		in.inbox.wake()
	}
}

// publishProven notes a proof, on the task's goroutine. It outlives the incarnation.
func (e *Executor) publishProven(in *incarnation) {
	number := in.core.Proven()
	if number == 0 {
		return
	}
	e.mu.Lock()
	known := e.info.Proven == number
	e.info.Proven = number
	e.mu.Unlock()
	if !known && e.opt.OnProven != nil {
		e.opt.OnProven()
	}
}
