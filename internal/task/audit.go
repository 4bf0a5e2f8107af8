package task

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/keyed"
)

// misuses has the warning for each finding of the auditor. It takes the name of the state.
var misuses = map[keyed.Misuse]string{
	keyed.Unmarked: "an entry of state %q has changed outside of At and Put, so a restore can lose the change or " +
		"apply it twice. Change an entry only through the pointer of the latest At, within the same call. Copy a " +
		"slice or map before you change it, if it comes from Get or All, or if you have emitted or stored it",
	keyed.FailedCall: "a call has changed state %q and then failed. The change stays: Retry applies it again, and " +
		"after Drop or DeadLetters a restore can lose it. Return errors first, and change state last",
}

// misused is the key in Config.Shared of a finding that the run has warned of.
type misused struct{ step, text string }

// planAudit sets up the audit of the maps that the operator is about to open.
func (l *loop) planAudit(store *keyed.Store) {
	l.auditor = store.Auditor()
	l.auditor.All = l.op.typed == nil && !l.cfg.Task.Operator.System
	l.auditor.Found = l.warnOfMisuse
}

// audit is called between two runs of the operator.
func (l *loop) audit() { l.auditor.Turn(time.Duration(l.now) * time.Millisecond) }

// auditsFailures reports whether the state outlives a failed call. That of a sink's group stands for several tuples.
func (c *consumer) auditsFailures() bool {
	return survivesErrors(c.cfg.Task.Operator) && c.sink.group.sink == nil
}

func (l *loop) warnOfMisuse(name string, what keyed.Misuse) {
	step, own, within := strings.Cut(name, ".")
	if !within {
		step, own = l.cfg.Task.Operator.Name, name
	}
	text := fmt.Sprintf(misuses[what], own)
	if l.cfg.Shared != nil {
		_, warned := l.cfg.Shared.LoadOrStore(misused{step, text}, true)
		if warned {
			return
		}
	}
	l.warn(step, text)
}
