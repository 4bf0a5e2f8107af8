package lookup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
)

// started runs a test with calls on the clock of a bubble, which also fails it if a goroutine is left.
func started(t *testing.T, s Settings, test func(t *testing.T, c *Calls)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(s, new(atomic.Int64))
		c.Start(t.Context(), msgid.Alias{}, time.Now, func() {})
		defer c.Close()
		test(t, c)
	})
}

// pass lets time pass, and everything happen that is due.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

var errNo = errors.New("no")

func fine(context.Context) (any, error) { return 1, nil }

func TestPausesDoubleAndStopNoOtherCall(t *testing.T) {
	s := Settings{InFlight: 1, Timeout: time.Hour, Retries: 3, First: time.Second, Longest: 3 * time.Second, Rounds: 1, Pause: 10 * time.Second}
	started(t, s, func(t *testing.T, c *Calls) {
		var at []int
		began := time.Now()
		failing := c.Begin(nil, func(context.Context) (any, error) {
			at = append(at, int(time.Since(began).Seconds()))
			return nil, errNo
		})
		other := c.Begin(nil, fine)
		if pass(0); !other.Done() || failing.Done() {
			t.Error("a pause has stopped another call")
		}
		pass(time.Minute)
		if _, err := failing.Result(); err != errNo || !slices.Equal(at, []int{0, 1, 3, 6, 16, 17, 19, 22}) || c.Retries() != 7 {
			t.Errorf("%v after tries at %v, %d retries", err, at, c.Retries())
		}
	})
}

func TestTimeout(t *testing.T) {
	for name, f := range map[string]func(context.Context) (any, error){
		"heeded":      func(ctx context.Context) (any, error) { <-ctx.Done(); return nil, errNo },
		"late answer": func(ctx context.Context) (any, error) { <-ctx.Done(); return 1, nil },
		"ignored":     func(context.Context) (any, error) { time.Sleep(time.Hour); return 1, nil },
	} {
		started(t, Settings{InFlight: 1, Timeout: time.Second}, func(t *testing.T, c *Calls) {
			call, next := c.Begin(nil, f), c.Begin(nil, fine)
			pass(time.Second + grace)
			if _, err := call.Result(); !errors.Is(err, context.DeadlineExceeded) || !next.Done() {
				t.Errorf("%s: %v, and the next call is done: %v", name, err, next.Done())
			}
			pass(time.Hour)
		})
	}
}

func TestAnOutageIsWaitedOut(t *testing.T) {
	started(t, Settings{InFlight: 1, Timeout: time.Second}, func(t *testing.T, c *Calls) {
		until := time.Now().Add(time.Hour)
		call := c.Begin(nil, func(ctx context.Context) (any, error) {
			if time.Now().After(until) {
				return 1, nil
			}
			<-ctx.Done()
			return nil, bolt.Outage(ctx.Err())
		})
		if pass(time.Hour); call.Done() || call.Away() == nil {
			t.Errorf("done %v, away %v during an outage", call.Done(), call.Away())
		}
		pass(time.Second + longestOutage)
		if answer, err := call.Result(); answer != 1 || err != nil || call.Away() != nil {
			t.Errorf("%v, %v after the outage", answer, err)
		}
	})
}

func TestFunctionsThatDoNotReturnAreBounded(t *testing.T) {
	started(t, Settings{InFlight: 64, Timeout: time.Second}, func(t *testing.T, c *Calls) {
		var made atomic.Int64
		var last *Call
		free := make(chan struct{})
		for range maxStrays + 200 {
			last = c.Begin(nil, func(context.Context) (any, error) { made.Add(1); <-free; return 1, nil })
		}
		if pass(time.Minute); made.Load() > maxStrays+64 || last.Away() == nil || last.Away().Err != errStrays {
			t.Errorf("%d functions run, and the last call says %v", made.Load(), last.Away())
		}
		close(free)
		if pass(time.Minute); !last.Done() || c.strays.Load() != 0 {
			t.Errorf("done %v with %d strays after all have returned", last.Done(), c.strays.Load())
		}
	})
}

func TestCloseIsPrompt(t *testing.T) {
	started(t, Settings{InFlight: 2, Timeout: time.Hour, Retries: 1, First: time.Hour, Longest: time.Hour}, func(t *testing.T, c *Calls) {
		c.Begin(nil, func(context.Context) (any, error) { return nil, errNo })
		for range 5 {
			c.Begin(nil, func(ctx context.Context) (any, error) { <-ctx.Done(); return nil, ctx.Err() })
		}
		pass(0)
		began := time.Now()
		if c.Close(); time.Since(began) > 0 {
			t.Errorf("Close took %v", time.Since(began))
		}
	})
}

func TestAnAnswerAgesFromTurnToTurn(t *testing.T) {
	started(t, Settings{InFlight: 1, Timeout: time.Hour, CacheSize: 1, CacheFor: time.Minute}, func(t *testing.T, c *Calls) {
		key := []byte("a")
		call := c.Begin(key, fine)
		if pass(time.Minute - 1); c.Find(key) != call {
			t.Error("the answer is gone early")
		}
		pass(1)
		if c.Turn(); c.Find(key) != nil {
			t.Error("the answer is used after its time")
		}
	})
}

func TestCache(t *testing.T) {
	started(t, Settings{InFlight: 4, Timeout: time.Hour, CacheSize: 2, CacheFor: time.Minute}, func(t *testing.T, c *Calls) {
		var made atomic.Int64
		// Ask begins a call for each letter, and returns how many were made. That of x fails.
		ask := func(keys string) int64 {
			for _, key := range []byte(keys) {
				c.Begin([]byte{key}, func(context.Context) (any, error) {
					made.Add(1)
					if time.Sleep(time.Second); key == 'x' {
						return nil, errNo
					}
					return key, nil
				})
			}
			pass(time.Second)
			return made.Swap(0)
		}
		got := []int64{ask("aaxx"), ask("ax"), ask("b"), ask("ac"), ask("ac"), ask("b")}
		pass(time.Minute)
		if got := fmt.Sprint(append(got, ask("b"))); got != "[2 1 1 1 0 1 1]" {
			t.Error(got)
		}
	})
}
