package task

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// Describe returns the task's steps.
func (c *Core) Describe() (*savepoint.Manifest, error) {
	op, err := c.portable()
	if err != nil {
		return nil, err
	}
	steps, err := op.Describe()
	c.noteCourse(steps)
	m := new(savepoint.Manifest)
	m.Add(&savepoint.Manifest{Topology: c.cfg.Instance, Job: c.cfg.Job, Created: c.cfg.Now().UTC(), Incarnation: c.incarnation, Steps: steps})
	return m, err
}

// An Export writes a task's part of a savepoint. It changes no result. Its methods are called as those
// of the core are.
type Export struct {
	c   *Core
	id  string
	op  portable
	out *savepoint.Writer

	copy *operator.Copy // nil: all is written at the standstill
	open bool
}

// A copier can export its state while it works, and find a key in it, as an operator.Instance does.
type copier interface {
	Copy(piece int, yield func(*savepoint.Entry)) (*operator.Copy, error)
	Find(step string, key []byte, yield func(*savepoint.Entry)) error
	List(step, table string, from uint64, most int, yield func(*savepoint.Entry)) (next uint64, more bool, err error)
}

// Export begins the task's part of the savepoint id. Put takes blocks of at most maxBlock bytes, and may keep them.
func (c *Core) Export(id string, maxBlock int, put func(block []byte)) (*Export, error) {
	e := &Export{c: c, id: id}
	m, err := e.describe()
	if err != nil {
		return nil, err
	}
	e.op, _ = c.portable()
	t := c.cfg.Task
	e.out = savepoint.NewWriter(m, savepoint.Options{
		Task: t.Alias.String(), Number: t.Number, Tasks: len(c.cfg.Plan.Tasks), Writer: uint64(c.incarnation), MaxBlock: maxBlock, Put: put,
	})
	if op, ok := e.op.(copier); ok {
		if e.copy, err = op.Copy(e.out.MaxBlock, e.out.Add); err != nil {
			return nil, err
		}
	}
	e.open = true
	c.exports++
	return e, nil
}

func (e *Export) describe() (*savepoint.Manifest, error) {
	m, err := e.c.Describe()
	if err == nil {
		m.ID = e.id
	}
	return m, err
}

// Ahead writes some of what can be written while the task works: about as much as takes a frame's time.
// It reports whether more of that is left. If not, a later call writes what has changed meanwhile, if that is much.
func (e *Export) Ahead() (more bool, err error) {
	if e.copy == nil {
		return false, nil
	}
	if more, err = e.copy.Ahead(); !more {
		e.out.Flush()
	}
	return more, err
}

// ErrMoving occurs when a task is to end its export, and does not stand still.
var ErrMoving = errors.New("does not stand still")

// Rest writes all that is left, and the end. The whole topology must stand still; see package drain.
func (e *Export) Rest() error {
	c := e.c
	if _, still := c.Quiesced(); !still && !c.done {
		return fmt.Errorf("task %v %w", c.cfg.Task.Alias, ErrMoving)
	}
	m, err := e.describe()
	if err != nil {
		return err
	}
	if err := e.rest(m); err != nil {
		return err
	}
	e.out.End(m)
	return nil
}

func (e *Export) rest(m *savepoint.Manifest) error {
	if e.copy != nil {
		return e.copy.Rest()
	}
	for _, s := range m.Steps {
		if err := e.op.Export(s.Name, func(entry savepoint.Entry) { e.out.Add(&entry) }); err != nil {
			return err
		}
	}
	return nil
}

// Close ends the export, whether it is complete or not.
func (e *Export) Close() {
	if !e.open {
		return
	}
	e.open = false
	if e.c.exports--; e.copy != nil {
		e.copy.Close()
	}
}

// Find yields the entries that a step has of one encoded key. It changes no result. An entry is valid during the call of yield.
func (c *Core) Find(step string, key []byte, yield func(*savepoint.Entry)) error {
	op, err := c.portable()
	if err != nil {
		return err
	}
	if op, ok := op.(copier); ok {
		return op.Find(step, key, yield)
	}
	return op.Export(step, func(e savepoint.Entry) {
		if e.Scope != savepoint.OfStep && bytes.Equal(e.Key, key) {
			yield(&e)
		}
	})
}

// List yields a table's entries in parts, as operator.Instance.List does. Another operator yields all at once.
func (c *Core) List(step, table string, from uint64, most int, yield func(*savepoint.Entry)) (next uint64, more bool, err error) {
	op, err := c.portable()
	if err != nil {
		return from, false, err
	}
	if op, ok := op.(copier); ok {
		return op.List(step, table, from, most, yield)
	}
	return from, false, op.Export(step, func(e savepoint.Entry) {
		if e.Table == table {
			yield(&e)
		}
	})
}

// Alias returns the task's.
func (c *Core) Alias() msgid.Alias { return c.cfg.Task.Alias }
