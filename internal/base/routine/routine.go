// Package routine starts, wakes and awaits goroutines.
package routine

import (
	"context"
	"sync"
	"time"
)

// Start calls each function on a goroutine of its own. Stop ends their context and waits for them.
// It may be called again.
func Start(ctx context.Context, all ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	for _, f := range all {
		group.Go(func() { f(ctx) })
	}
	return func() { cancel(); group.Wait() }
}

// Done returns a channel that is closed when all of a group have ended.
func Done(group *sync.WaitGroup) <-chan struct{} {
	done := make(chan struct{})
	go func() { group.Wait(); close(done) }()
	return done
}

// Offer sends a value if the channel has room, and reports whether it had.
func Offer[T any](c chan<- T, value T) bool {
	select {
	case c <- value:
		return true
	default:
		return false
	}
}

// Wake ends the wait for a channel with room for one signal, now or when that wait begins.
func Wake(c chan<- struct{}) { Offer(c, struct{}{}) }

// Send sends a value, unless ctx ends first: then it returns the cause.
func Send[T any](ctx context.Context, c chan<- T, value T) error {
	select {
	case c <- value:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Ready reports whether a channel is closed or has a signal, which it takes.
func Ready(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Await is Ready with a wait until ctx ends.
func Await(ctx context.Context, c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Within is Ready with a wait of limited time.
func Within(limit time.Duration, c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-time.After(limit):
		return false
	}
}
