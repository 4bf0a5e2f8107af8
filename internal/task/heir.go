package task

import (
	"errors"
	"slices"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/connector/gather"
)

// Adopt implements gather.Adopter.
func (x taskContext) Adopt(step string, h gather.Heir) gather.Move {
	c := x.c
	c.heirs, c.adopted = append(c.heirs, h), append(c.adopted, step)
	m := gather.Move{
		Probation: func() bool { return c.cfg.Probation != nil && c.cfg.Probation() },
		Warn:      func(text string) { c.cfg.Log.Warn(text, zap.String("step", step)) },
	}
	if c.cfg.OnAgain != nil {
		m.Warn = c.cfg.OnAgain
	}
	if from := c.cfg.Start; from != nil && c.chain == 0 {
		m.Begins, m.Incarnation = true, from.Incarnation
		m.Again, m.Dropped = slices.Contains(from.Choices.Again, step), slices.Contains(from.Choices.Drop, step)
	}
	return m
}

// Adopted reports whether a step has called Adopt.
func (x taskContext) Adopted(step string) bool { return slices.Contains(x.c.adopted, step) }

// inspect has the sinks check their output.
func (c *Core) inspect() error {
	for _, h := range c.heirs {
		if err := h.Inspect(c.ctx); err != nil {
			return c.superseded(err)
		}
	}
	return nil
}

// takeOver has the sinks take their output over, also those that get no tuple.
func (c *Core) takeOver() {
	heirs := c.heirs
	c.heirs = nil
	for _, h := range heirs {
		if err := h.TakeOver(c.ctx); err != nil {
			c.failCall("take the output over", err)
			return
		}
	}
	c.askWritten() // a sink may have learnt it only now
}

// superseded returns a sink's error as the task's.
func (c *Core) superseded(err error) error {
	if late := new(gather.SupersededError); errors.As(err, &late) {
		return &checkpoint.FencedError{Alias: c.cfg.Task.Alias, Mine: c.incarnation, By: late.By}
	}
	return err
}
