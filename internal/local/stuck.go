package local

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/executor"
)

// A crew is the goroutines of a run's tasks.
type crew struct {
	group sync.WaitGroup
	tasks []*member
}

type member struct {
	*executor.Executor
	ended atomic.Bool
}

// begin runs f, which returns when the task has ended.
func (c *crew) begin(s *executor.Executor, f func()) {
	m := &member{Executor: s}
	c.tasks = append(c.tasks, m)
	c.group.Go(func() {
		defer m.ended.Store(true)
		f()
	})
}

// wait returns when all have ended, or after the timeout with the calls that have not.
func (c *crew) wait(timeout time.Duration) (stuck []executor.Call) {
	all := make(chan struct{})
	go func() { // it ends with the last task, be that long after wait
		c.group.Wait()
		close(all)
	}()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-all:
		return nil
	case <-timer.C:
	}
	for _, m := range c.tasks {
		if !m.ended.Load() {
			stuck = append(stuck, m.Calling())
		}
	}
	return stuck
}
