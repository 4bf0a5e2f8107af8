//go:build !format1 && !format2 && !format3 && !format4

package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
)

func init() {
	runDrained = func(e *scenario.Env, name string) error {
		s, err := scenario.Named(name)
		if err != nil {
			return err
		}
		drain := make(chan struct{})
		begin := sync.OnceFunc(func() { close(drain) })
		e.Pauses = false // a wrapper would hide the position of its source
		e.Read = func(_ string, n int64) {
			if time.Sleep(time.Millisecond); n >= e.Size/4 {
				begin()
			}
		}
		if s.Prepare != nil {
			if err := s.Prepare(e); err != nil {
				return err
			}
		}
		r, err := askback.Run(context.Background(), s.Build(e), append(s.Options(e), askback.WithDrain(drain, 0))...)
		if err == nil && !r.Drained {
			return errors.New("the run ended before it was drained")
		}
		return err
	}
}
