package task

import (
	"errors"
	"fmt"
	"math"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
)

// savepoints moves the operator's state out of the task and into it, step by step.
type savepoints struct {
	*loop
	snapshots *snapshots
	prepared  bolt.Context       // what the operator was prepared with
	instance  *operator.Instance // nil until it is needed
	remains   *remains           // nil unless this task keeps some
}

// portable returns what exports and imports the operator's state.
func (d *savepoints) portable() *operator.Instance {
	if d.instance != nil {
		return d.instance
	}
	switch op := d.cfg.Task.Operator; {
	case d.op.typed != nil:
		d.instance = d.op.typed
	case op.System:
		d.instance = operator.Stateless(d.prepared)
	default:
		d.instance = operator.Rows{
			Name: op.Name, Made: d.op.made, Fused: fusedSteps(op), Sink: d.cfg.Task.Sink() && op.Spout == nil, Semantics: op.Semantics,
			Meaning: meaningOf(op), Position: positionOf(op),
		}.Instance(d.prepared)
	}
	for _, s := range d.fields.steps {
		d.instance.KeepFields(s.name, &s.Fields)
	}
	return d.instance
}

// Describe returns the task's steps.
func (c *Core) Describe() (*savepoint.Manifest, error) { return c.savepoints.describe("") }

// describe returns the task's steps, with what only the task knows of them, for the savepoint id.
func (d *savepoints) describe(id string) (*savepoint.Manifest, error) {
	steps, err := d.portable().Describe()
	finished, over := d.machine.Status().Finished, d.snapshots.clock.eventTime.now >= overTime
	for i := range steps {
		s := &steps[i]
		s.Finished = d.op.spout == nil && finished && d.instance.Finishes(s.Name)
		s.TimeEnded = savepoint.LostAtEnd(s.Settings) != "" && (finished || over && !s.Settings.Clocked)
	}
	if len(steps) > 0 { // an error policy is that of the first step
		steps[0].Dead, steps[0].Dropped = d.lost.Dead, d.lost.Dropped
	}
	if id != "" {
		d.describePreparation(steps)
	}
	m := new(savepoint.Manifest)
	if d.remains != nil {
		m.Add(&d.remains.manifest)
	}
	m.Add(&savepoint.Manifest{Topology: d.cfg.Instance, Job: d.cfg.Job, Created: d.cfg.Now().UTC(), Incarnation: d.incarnation, Steps: steps})
	m.ID, m.History, m.Spent = id, d.cfg.History, d.cfg.Spent
	return m, err
}

// An Export writes a task's part of a savepoint. It changes no result. Its methods are called as those
// of the core are.
type Export struct {
	of       *savepoints
	quiesced func() (uint64, bool)
	id       string
	out      *savepoint.Writer
	copy     *operator.Copy
	dormant  *remainsCopy
	open     bool

	noSamples  bool
	checkReads func() error
}

// Export begins the task's part of the savepoint id. Put takes blocks of at most maxBlock bytes, and may keep them.
func (c *Core) Export(id string, maxBlock int, put func(block []byte)) (*Export, error) {
	return c.export(&Export{id: id}, maxBlock, put)
}

// ExportWithoutSamples is Export for a savepoint that has no savepoint.Samples.
func (c *Core) ExportWithoutSamples(id string, maxBlock int, put func(block []byte)) (*Export, error) {
	return c.export(&Export{id: id, noSamples: true}, maxBlock, put)
}

func (c *Core) export(e *Export, maxBlock int, put func(block []byte)) (*Export, error) {
	e.of, e.quiesced, e.checkReads = &c.savepoints, c.Quiesced, c.checkReads
	m, err := e.describe()
	if err != nil {
		return nil, err
	}
	t := c.cfg.Task
	e.out = savepoint.NewWriter(m, savepoint.Options{
		Task: t.Alias.String(), Number: t.Number, Tasks: len(c.cfg.Plan.Tasks), Writer: uint64(c.incarnation), MaxBlock: maxBlock, Put: put,
	})
	if e.copy, err = c.savepoints.portable().Copy(e.out.MaxBlock, e.out.Add); err != nil {
		return nil, err
	}
	e.dormant = newRemainsCopy(c.savepoints.remains, e.out)
	e.open = true
	c.snapshots.exports++
	return e, nil
}

// describe returns the head or the end of the task's part.
func (e *Export) describe() (*savepoint.Manifest, error) {
	if _, err := e.of.appendFields(nil); err != nil { // it finds out which fields hold state
		return nil, err
	}
	m, err := e.of.describe(e.id)
	if e.noSamples {
		for i := range m.Steps {
			m.Steps[i].Meaning.Samples = nil
		}
	}
	return m, err
}

// Ahead writes some of what can be written while the task works: about as much as takes a frame's time.
// It reports whether more of that is left. If not, a later call writes what has changed meanwhile, if that is much.
func (e *Export) Ahead() (more bool, err error) {
	if e.dormant.more() {
		return true, e.dormant.write(e.out.MaxBlock)
	}
	if more, err = e.copy.Ahead(); !more {
		e.out.Flush()
	}
	return more, err
}

// ErrMoving occurs when a task is to end its export, and does not stand still.
var ErrMoving = errors.New("does not stand still")

// Rest writes all that is left, and the end. The whole topology must stand still; see package lifecycle.
func (e *Export) Rest() error {
	if _, still := e.quiesced(); !still && !e.of.done {
		return fmt.Errorf("task %v %w", e.of.cfg.Task.Alias, ErrMoving)
	}
	if err := e.checkReads(); err != nil {
		return err
	}
	m, err := e.describe()
	if err != nil {
		return err
	}
	if err := e.dormant.write(math.MaxInt); err != nil {
		return err
	}
	if err := e.copy.Rest(); err != nil {
		return err
	}
	if m.Flights, err = e.of.exportFlights(e.out.Add); err != nil {
		return err
	}
	e.out.End(m)
	return nil
}

// Close ends the export, whether it is complete or not.
func (e *Export) Close() {
	if !e.open {
		return
	}
	e.open = false
	e.of.snapshots.exports--
	e.copy.Close()
}
