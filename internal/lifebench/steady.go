package lifebench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Steady keeps the job under evenly spaced events while measure runs, and checks all its results. A
// rate of 0 is no input. Submit must start this program with the given arguments.
func Steady(ctx context.Context, rate float64, submit func(args ...string) error, measure func(results func() int64) error) error {
	const keys = 1000
	o, err := observe(ctx, keys)
	if err != nil {
		return err
	}
	defer o.Close()
	if err := submit(JobCommand, o.Address, "false"); err != nil {
		return err
	}
	if err := o.fill(keys); err != nil {
		return err
	}
	pacing, stop := context.WithCancel(o.Ctx)
	var pacer sync.WaitGroup
	if rate > 0 {
		pacer.Go(func() { o.drip(pacing, time.Duration(float64(time.Second)/rate)) })
	}
	err = measure(func() (n int64) {
		o.Do(func() { n = o.Done() })
		return n
	})
	stop()
	if pacer.Wait(); err != nil {
		return err
	}
	var behind int64
	o.Do(func() { behind = o.in.offered - o.Done() })
	if err = o.sweep(firstVersion); err == nil && float64(behind) > rate/2 {
		err = fmt.Errorf("the job did not keep up: it was %d events behind", behind)
	}
	return err
}

// drip offers one key at a time. It sleeps in the kernel, since Go's timers round up to a millisecond.
func (o *observer) drip(ctx context.Context, every time.Duration) {
	for due := time.Now(); ctx.Err() == nil; due = due.Add(every) {
		for left := time.Until(due); left > 0; left = time.Until(due) {
			pause := unix.NsecToTimeval(int64(left))
			_, _ = unix.Select(0, nil, nil, nil, &pause)
		}
		o.Do(func() { o.in.offered++ })
	}
}
