package cli

import "fmt"

// killedTooEarly warns that a right result of this run says nothing about the recovery of state.
func (s *story) killedTooEarly() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	fmt.Fprintln(s.err, "warning: all kills came before the first tuple, so they test no state: no source reports "+
		"the size of its input. Give a source of your own a Progress method, or run with --dir and kill -9 the process")
}
