package executor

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
