package executor

import (
	"fmt"
	"time"

	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// A Call is a method of the operator that the task has called and that has not returned.
type Call struct {
	Alias  msgid.Alias
	Method string        // Execute, Next, Tick or Finish; "" if the task is in none of them
	For    time.Duration // since the task has begun this turn; 0 if it sleeps
	// First and Last are the message ids of the frame that Execute processes; zero for other methods.
	First, Last msgid.ID
}

// Stuck says that the task has not ended although it was stopped.
func (c *Call) Stuck() string {
	switch {
	case c.Method == "":
		return "has not ended"
	case c.First == (msgid.ID{}):
		return fmt.Sprintf("has not returned from %s for %d s", c.Method, int(c.For.Seconds())) + c.remedy()
	}
	return fmt.Sprintf("has not returned from %s for %d s (it works on tuples %v to #%d)", c.Method, int(c.For.Seconds()), c.First, c.Last.Seq)
}

// problem says that the task has been in the call for long.
func (c *Call) problem() string {
	switch {
	case c.Method == "":
		return fmt.Sprintf("has been in a call of its operator, such as Commit or Snapshot, for %d s", int(c.For.Seconds()))
	case c.First == (msgid.ID{}):
		return fmt.Sprintf("has been in %s for %d s", c.Method, int(c.For.Seconds())) + c.remedy()
	}
	return fmt.Sprintf("has been in %s for %d s, with tuples %v to #%d", c.Method, int(c.For.Seconds()), c.First, c.Last.Seq)
}

// remedy returns what follows the text about a long call; "" if none is known.
func (c *Call) remedy() string {
	if c.Method != "Next" {
		return ""
	}
	return " (" + task.IdleRemedy + ")"
}

// Calling returns the running call of the task's operator.
func (e *Executor) Calling() Call {
	e.mu.Lock()
	in := e.current
	e.mu.Unlock()
	doing := Call{Alias: e.opt.Config.Task.Alias}
	if in == nil {
		return doing
	}
	doing.Method, doing.First, doing.Last = in.core.Calling()
	if turn := in.turn.Load(); turn != 0 {
		doing.For = time.Since(time.Unix(0, turn))
	}
	return doing
}
