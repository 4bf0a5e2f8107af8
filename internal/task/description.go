package task

import (
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// coreDescribed is the first version of the core's part of a snapshot that describes the state of
// typed steps, behind the counts of marks.
const coreDescribed = 8

// appendDescription appends that to the front of a snapshot.
func (d *snapshots) appendDescription(b []byte) (_ []byte, err error) {
	var text []byte
	if d.op.typed != nil {
		text, err = d.op.typed.Description()
	}
	return stored.AppendText(b, text), err
}

// cutDescription returns the description in the core's part of a snapshot, and what follows it.
func cutDescription(own []byte) (text, rest []byte, err error) {
	if _, rest, err = cutMarks(own); err != nil || own[0] < coreDescribed {
		return nil, rest, err
	}
	text, rest, ok := stored.CutText(rest)
	if !ok {
		return nil, nil, fmt.Errorf("%w: its description is cut short", ErrSnapshot)
	}
	return text, rest, nil
}

// restoreDescribed is restoreKeyed with the checks and conversions of a start from a savepoint. Own
// is the core's part of the newest snapshot.
func (d *snapshots) restoreDescribed(h *checkpoint.History, own []byte, keyed [][]byte) error {
	if d.op.typed == nil || len(own) == 0 {
		return d.restoreKeyed(h, keyed)
	}
	text, _, _ := cutDescription(own) // decode reports the error
	if len(text) == 0 {
		return d.restoreKeyed(h, keyed)
	}
	inFiles := changelog.Is(keyed[0])
	r, err := d.op.typed.Resume(text, d.cfg.Keep, inFiles)
	if err != nil {
		return fmt.Errorf("%w: its description: %w", ErrSnapshot, err)
	}
	if i := slices.IndexFunc(r.Changes, savepoint.Change.RefusesKeys); i >= 0 && d.phase.orders().Doubt.Remedy == "" {
		d.rekeyed = rekeyedError(r.Changes[i].Step)
		r.Changes = slices.DeleteFunc(r.Changes, savepoint.Change.RefusesKeys)
	}
	if err := r.Changes.Err(); err != nil {
		return fmt.Errorf("%w: %w\nthe earlier program can go on from this log; for --drop-state or a savepoint, run it with --drain first, "+
			"or on a cluster resume it and use askback upgrade", state.ErrKind, err)
	}
	if r.Converts {
		d.cfg.Standby = nil // it has read the values as they were
	}
	if err := d.restoreKeyed(h, keyed); err != nil {
		return err
	}
	r.Loaded()
	// The next description must be true of all values in its chain.
	if r.Converts && inFiles {
		d.files.Reset()
	}
	if r.Converts || r.Retyped && !inFiles {
		d.chain = 0
	}
	d.outdated = !r.Changes.Plain()
	for _, c := range r.Changes {
		if c.Detail != "" && (c.Action == savepoint.Kept || d.cfg.Task.Alias.Index == 0) { // each task has its own samples
			d.inform(c.Step, fmt.Sprintf("state %s: %s", c.Action, c.Detail))
		}
	}
	return nil
}

// rekeyedError is the failure of a task whose key function contradicts the samples of its own program. There is no
// earlier program that could save the state. So the task is restored, and fails only when it would work without being
// parked.
func rekeyedError(step string) error {
	return bolt.Permanent(fmt.Errorf("step %q: %s: a key must follow from the value alone; if the corrected function "+
		"does not give the earlier keys, start it, or upgrade to it, with --keep-state %[1]s or --drop-state %[1]s",
		step, savepoint.Rekeyed))
}

// inform implements Config.OnInfo.
func (l *loop) inform(step, text string) {
	if l.cfg.OnInfo != nil {
		l.cfg.OnInfo(step, text)
	} else {
		l.cfg.Log.Info(step + ": " + text)
	}
}

// warn implements Config.OnWarning.
func (l *loop) warn(step, text string) {
	if l.cfg.OnWarning != nil {
		l.cfg.OnWarning(step, text)
	} else {
		l.cfg.Log.Warn(step + ": " + text)
	}
}

// meaningOf describes the groupings of an operator of package topology.
func meaningOf(op *topology.Operator) (m savepoint.Meaning) {
	for _, e := range op.Inputs {
		if e.From.System {
			continue
		}
		in := savepoint.Input{From: strings.TrimSuffix(e.From.Name+":"+e.Stream.Name, ":"), Grouping: groupings[e.Grouping] + e.Name}
		if e.Step != "" { // its operator depends on the numbers of tasks
			in.From = e.Step
		}
		if len(e.Fields) > 0 {
			in.Fields, in.By = e.Stream.Fields.Names(), e.Fields
		}
		m.Inputs = append(m.Inputs, in)
	}
	return m
}

// positionOf returns that of the first step of an operator of package topology.
func positionOf(op *topology.Operator) savepoint.Position {
	at := savepoint.Position{Order: op.Tasks[0].Number + 1}
	for _, e := range op.Inputs {
		if !e.From.System {
			at.Reads = append(at.Reads, e.From.Name)
		}
	}
	return at
}

// groupings names those that tie a tuple to some tasks. The texts are stored: never change one.
var groupings = map[topology.Grouping]string{
	topology.GroupBy: "GroupBy", topology.All: "All", topology.Global: "Global",
	topology.Direct: "Direct", topology.Custom: "Custom ", topology.Keyed: "Keyed", topology.Multicast: "Multicast ",
}
