package local

import "github.com/askback/askback/internal/savepoint"

// Live returns the state of the run, for a reader that sets the pace.
func (h *Handle) Live() savepoint.Blocks { return live{run: h.run.Load()} }
