package reading

import (
	"context"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
)

type toldKey struct{}

// WarnOnce is Task.Warn, unless the task has warned of the same what before. It is for decoders, of
// which each file and partition has its own.
func WarnOnce(ctx context.Context, what string, cause error) {
	if told, ok := ctx.Value(toldKey{}).(*sync.Map); ok {
		if _, before := told.LoadOrStore(what, true); before {
			return
		}
	}
	TaskOf(ctx).Warn(what, cause)
}

// A StepWarner is a Task that can warn under the name of one of its steps.
type StepWarner interface {
	Task
	WarnAs(step, what string, cause error)
}

// WithStepName returns a context whose task warns under the name of a step, if it can.
func WithStepName(ctx context.Context, step string) context.Context {
	task, ok := TaskOf(ctx).(StepWarner)
	if !ok {
		return ctx
	}
	return WithTask(ctx, namedTask{task, step})
}

type namedTask struct {
	StepWarner
	step string
}

func (t namedTask) Warn(what string, cause error) { t.WarnAs(t.step, what, cause) }

// Logging returns a context for calls of a format that get none from their task.
// Its warnings go to the logs of all runs.
func Logging() context.Context { return WithTask(context.Background(), logging{alone{time.Now()}}) }

type logging struct{ alone }

func (logging) Warn(what string, cause error) {
	guest.WarnAll(terminal.Line(what + ": " + withhold.Passwords(cause.Error())))
}
