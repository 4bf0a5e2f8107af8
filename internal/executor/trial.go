package executor

// publishProven notes a proof, on the task's goroutine. It outlives the incarnation.
func (e *Executor) publishProven(in *incarnation) {
	number := in.core.Proven()
	if number == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.info.Proven != number {
		e.info.Proven = number
		e.opt.OnChange()
		e.opt.OnReport()
	}
}
