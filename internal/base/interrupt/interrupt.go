// Package interrupt ends programs by signals, so that they can still clean up.
package interrupt

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// again is the time after the first signal in which others are part of the same interruption. Timeout(1) sends each signal twice,
// and a terminal and a parent process may both pass on Ctrl-C: the second one would end the process before it has removed
// its temporary files and ended its workers.
const again = time.Second

// Context returns a context that ends at the first Ctrl-C, SIGTERM, or one of the other signals, unless the process was started
// to ignore that (nohup). A later signal ends a process that does not heed the first.
func Context(parent context.Context, others ...os.Signal) context.Context {
	others = slices.DeleteFunc(slices.Clone(others), signal.Ignored)
	ctx, stop := signal.NotifyContext(parent, append(others, os.Interrupt, syscall.SIGTERM)...)
	context.AfterFunc(ctx, func() { time.AfterFunc(again, stop) })
	return ctx
}

// echo is the time after a signal in which another one is its copy (see again), and not the user's second.
const echo = 100 * time.Millisecond

// insistence is the value of a context of Gently.
type insistence struct {
	second context.Context
	heeded atomic.Bool
}

type insistenceKey struct{}

// secondSignal is why the context of Insisted has ended.
type secondSignal struct{}

func (secondSignal) Error() string { return "a second signal came" }
func (secondSignal) Unwrap() error { return context.Canceled }

// Gently is Context for a program that may ask, by Insisted, to hear of the second signal too. Then only a third one
// ends the process.
func Gently(parent context.Context, others ...os.Signal) context.Context {
	others = slices.DeleteFunc(slices.Clone(others), signal.Ignored)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, append(others, os.Interrupt, syscall.SIGTERM)...)
	second, insist := context.WithCancelCause(parent)
	i := &insistence{second: second}
	first, ask := context.WithCancel(context.WithValue(second, insistenceKey{}, i))
	go func() {
		<-signals
		asked := time.Now()
		ask()
		if i.heeded.Load() {
			for <-signals; time.Since(asked) < echo; {
				<-signals
			}
			insist(secondSignal{})
		}
		time.Sleep(again)
		signal.Stop(signals)
	}()
	return first
}

// Insisted returns a context that ends at the second signal, if ctx is of Gently. Else it never ends.
func Insisted(ctx context.Context) context.Context {
	i, ok := ctx.Value(insistenceKey{}).(*insistence)
	if !ok {
		return context.WithoutCancel(ctx)
	}
	i.heeded.Store(true)
	return i.second
}
