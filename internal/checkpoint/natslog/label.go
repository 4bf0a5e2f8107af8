package natslog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/stored"
)

// A Label says how the log of a local run is written. It is kept in the stream's metadata. In a
// cluster the topology's record says the same.
type Label struct {
	// Format is the stored format whose rules hold; see package rules.
	Format int
	// Plan is the version of the plan under these rules; 0: the log names none, as in format 0.
	Plan uint64
	// Messages is the version that frames carry, also those in snapshots: Plan when the log was begun.
	Messages uint64
	// Layout is that of the values in its frames, topology.Plan.Layout; 0: the version covers it.
	Layout uint64
	// Program names the last program that has caught up with the log; "": unknown.
	Program string
}

// Keys of a stream's metadata, besides the stamp.
const (
	// rulesKey has Label.Format. Up to format 8 the stamp had it.
	rulesKey    = "askback.rules"
	planKey     = "askback.plan"
	messagesKey = "askback.messages" // left out if it is the plan
	layoutKey   = "askback.layout"
	programKey  = "askback.program"
	// beforeKey has the position from which the label holds, and the format, plan and layout before it.
	// A power cut may take the newest entries and leave the metadata.
	beforeKey = "askback.before"
)

// A PlanError occurs in Open when the log was made by a program with another plan: its snapshots and records mean something
// else, and a task that wrote to it would spoil it for the right program.
type PlanError struct {
	Topology   string
	Made, Mine string // versions of the plans, in hexadecimal
	Program    string // that of the log's Label
	Format     int    // that of the log's Label
	Remedy     string // default: that for a reader of the log
}

func (e *PlanError) Error() string {
	return fmt.Sprintf("the log of topology %q was made with plan %s, and this program's plan is %s: they differ in strategy, operators, streams, groupings, windows, OnDisk or numbers of tasks "+
		"(--plan prints the operators; a new step or a policy such as Drop may make or rename one); %s", e.Topology, e.Made, e.Mine, cmp.Or(e.Remedy, "run the program that made it"))
}

// OtherPlan returns the error that Open has left out because of Options.AnyPlan, or nil.
func (l *Log) OtherPlan() *PlanError { return l.other }

// Label returns the label that the log was opened with, or has been given since.
func (l *Log) Label() Label {
	l.stream.Lock()
	defer l.stream.Unlock()
	return l.stream.label
}

// Stamp raises the stream's stamp to the newest format, and so keeps earlier releases from opening the log. It must
// precede the first write of a task. The label stays as it is.
func (l *Log) Stamp(ctx context.Context) error {
	l.stream.Lock()
	current := l.stream.stamp == stored.Format
	l.stream.Unlock()
	if current {
		return nil
	}
	return l.updateMetadata(ctx, func(m map[string]string, _ uint64) {
		m[rulesKey] = strconv.Itoa(rulesOf(m))
		m[stored.Key] = strconv.Itoa(stored.Format)
	})
}

// rulesOf returns the format whose rules a stream's metadata name.
func rulesOf(metadata map[string]string) int {
	return stored.FormatOf(cmp.Or(metadata[rulesKey], metadata[stored.Key]))
}

// Relabel stores another label. Its format may rise, and its layout change, only while the topology is drained.
func (l *Log) Relabel(ctx context.Context, to Label) error {
	err := l.updateMetadata(ctx, func(m map[string]string, last uint64) {
		to.into(m)
		if was := l.Label(); to.Format > was.Format || to.Layout != was.Layout {
			m[beforeKey] = fmt.Sprintf("%d %d %x %x", last, was.Format, was.Plan, was.Layout)
		}
	})
	if err != nil {
		return err
	}
	l.stream.Lock()
	defer l.stream.Unlock()
	l.stream.label = to
	return nil
}

// updateMetadata edits the stream's metadata as they are now. Last is the position of its newest entry.
func (l *Log) updateMetadata(ctx context.Context, edit func(m map[string]string, last uint64)) error {
	l.editing.Lock()
	defer l.editing.Unlock()
	if l.opt.BeforeMetadata != nil {
		if err := l.opt.BeforeMetadata(); err != nil {
			return err
		}
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()
	s, err := l.js.Stream(ctx, l.name)
	if err == nil {
		c := s.CachedInfo().Config
		c.Metadata = maps.Collect(maps.All(c.Metadata)) // never nil
		edit(c.Metadata, s.CachedInfo().State.LastSeq)
		_, err = l.js.UpdateStream(ctx, c)
	}
	if err != nil {
		return fmt.Errorf("update the metadata of stream %s: %w", l.name, l.failure(err))
	}
	if l.opt.OnMetadata != nil {
		l.opt.OnMetadata()
	}
	return nil
}

// openLabel reads the label of the stream, and refuses another plan. Only Open calls it: the tasks
// of a run keep their rules when the stream is made again.
func (l *Log) openLabel(ctx context.Context, info *jetstream.StreamInfo) error {
	if l.opt.Plan == 0 {
		return nil
	}
	label, wentBack := labelOf(info)
	mine := l.opt.Plan
	if label.Format < stored.Format && l.opt.PlanOf != nil {
		mine = l.opt.PlanOf(label.Format)
	}
	if label.Plan != 0 && label.Plan != mine {
		l.other = &PlanError{
			Topology: l.opt.Topology, Made: hex(label.Plan), Mine: hex(mine),
			Program: label.Program, Format: label.Format,
		}
		if l.opt.AnyPlan {
			return nil
		}
		return l.other
	}
	label.Messages = cmp.Or(label.Messages, mine)
	l.stream.label, l.rested = label, restedOf(info.Config.Metadata)
	if wentBack && !l.opt.Attach { // before new entries pass the position again
		return l.Relabel(ctx, label)
	}
	return nil
}

// labelOf returns the label that holds for a stream's entries, and whether the metadata are ahead of them.
func labelOf(info *jetstream.StreamInfo) (label Label, wentBack bool) {
	m := info.Config.Metadata
	number := func(key string) uint64 {
		n, err := strconv.ParseUint(m[key], 16, 64)
		if err != nil && m[key] != "" {
			return ^uint64(0) // the plan of no program
		}
		return n
	}
	label = Label{
		Format: rulesOf(m), Program: m[programKey],
		Plan: number(planKey), Messages: number(messagesKey), Layout: number(layoutKey),
	}
	if before, from := beforeOf(m); info.State.LastSeq < from {
		before.Messages = label.Messages
		return before, true
	}
	return label, false
}

// beforeOf returns the label before the last change of format or layout, and the position of that change; 0: there was none.
func beforeOf(metadata map[string]string) (before Label, from uint64) {
	if _, err := fmt.Fscanf(strings.NewReader(metadata[beforeKey]), "%d %d %x %x", &from, &before.Format, &before.Plan, &before.Layout); err != nil {
		return Label{}, 0
	}
	return before, from
}

// Since returns the position of the drain after which the rules and the layout of the label hold; 0: they always have.
func (l *Log) Since(ctx context.Context) (checkpoint.Pos, error) {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	s, err := l.js.Stream(ctx, l.name)
	if err != nil {
		return 0, fmt.Errorf("read the metadata of stream %s: %w", l.name, l.failure(err))
	}
	_, from := beforeOf(s.CachedInfo().Config.Metadata)
	return checkpoint.Pos(min(from, s.CachedInfo().State.LastSeq)), nil
}

// into replaces the label in metadata.
func (label Label) into(m map[string]string) {
	if rulesOf(m) != label.Format || m[layoutKey] != hex(label.Layout) {
		delete(m, beforeKey)
	}
	m[stored.Key], m[rulesKey] = strconv.Itoa(stored.Format), strconv.Itoa(label.Format)
	m[planKey], m[messagesKey], m[programKey] = hex(label.Plan), "", label.Program
	m[layoutKey] = hex(label.Layout)
	if label.Messages != label.Plan {
		m[messagesKey] = hex(label.Messages)
	}
	maps.DeleteFunc(m, func(_, value string) bool { return value == "" })
}

// hex returns a version as metadata and errors have it; "" for none.
func hex(version uint64) string {
	if version == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", version)
}
