package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/logfile"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
)

// ErrReplay occurs when a task cannot be executed again, whatever its log holds.
var ErrReplay = errors.New("this task cannot be replayed")

// copyPasses bounds how often the logs are read on, since entries were purged meanwhile.
const copyPasses = 10

// CopyLog writes to out a copy of the task log of a topology, as far as one task and all that it descends from need it to be executed again. It returns
// the topology's record, and of how many tasks the log was copied.
func (c *Client) CopyLog(ctx context.Context, name string, task msgid.Alias, out io.Writer) (*cluster.Record, int, error) {
	d, err := c.Describe(ctx, name)
	if err != nil {
		return nil, 0, err
	}
	record := &d.Record
	tasks, err := lineage(&record.Spec, task)
	if err != nil {
		return nil, 0, err
	}
	w, err := logfile.NewWriter(out, logfile.Header{
		Topology: name, Plan: record.Spec.Plan, Rules: record.Written.Format, Written: record.Written.Plan, Parallel: record.Parallel, Rescaled: record.Rescaled, FrameSize: record.Spec.FrameSize, Task: task.String(),
	})
	if err != nil {
		return nil, 0, err
	}
	l := &logCopy{c: c, w: w, record: record, read: map[msgid.Alias]checkpoint.Pos{}}
	// Each pass reads on behind the one before. What was written before the last pass began is a consistent cut.
	for pass := 1; pass <= copyPasses; pass++ {
		cut := l.newest
		l.again = false
		for _, alias := range tasks {
			if err := l.files(ctx, alias); err != nil {
				return nil, 0, err
			}
			if err := l.task(ctx, alias); err != nil {
				return nil, 0, err
			}
		}
		if pass > 1 && !l.again {
			return record, len(tasks), w.Close(cut)
		}
	}
	return nil, 0, fmt.Errorf("the log of %s is purged faster than it is copied: deactivate the topology meanwhile", name)
}

// lineage returns a task and all tasks that it descends from, or why it cannot be replayed.
func lineage(s *cluster.Spec, task msgid.Alias) (tasks []msgid.Alias, err error) {
	o := s.Operator(task.Operator)
	sends := slices.ContainsFunc(s.Edges, func(e cluster.Edge) bool { return e.From == task.Operator })
	switch {
	case o == nil || task.Index < 0 || task.Index >= o.Parallel:
		return nil, &cluster.RequestError{Code: cluster.CodeNotFound, Text: fmt.Sprintf("topology %s has no task %v; \"askback describe %s\" lists them", s.Name, task, s.Name)}
	case s.Strategy != strategy.Backtrack.String():
		return nil, fmt.Errorf("%w: topology %s runs under the strategy %s, which does not record what a task consumes; submit it with --strategy %v", ErrReplay, s.Name, s.Strategy, strategy.Backtrack)
	case !o.Spout && !sends:
		return nil, fmt.Errorf("%w: %v has no output, so its work is outside, and would be done again: take a task before it", ErrReplay, task)
	}
	operators := []string{task.Operator}
	for n := 0; n < len(operators); n++ {
		for _, e := range s.Edges {
			if e.To == operators[n] && !slices.Contains(operators, e.From) {
				operators = append(operators, e.From)
			}
		}
	}
	tasks = []msgid.Alias{task}
	for _, name := range operators[1:] {
		for i := range s.Operator(name).Parallel {
			tasks = append(tasks, msgid.Alias{Operator: name, Index: i})
		}
	}
	return tasks, nil
}

// A logCopy is a copy that is being made.
type logCopy struct {
	c      *Client
	w      *logfile.Writer
	record *cluster.Record
	read   map[msgid.Alias]checkpoint.Pos // each task's and file's last entry that was read
	newest checkpoint.Pos                 // of any
	again  bool                           // a task began anew in this pass
}

// task reads the log of a task on, to its end. If its last entry that was read has been purged meanwhile, others may have been that were not read:
// then the copy of this task begins anew.
func (l *logCopy) task(ctx context.Context, alias msgid.Alias) error {
	for {
		last := l.read[alias]
		page, err := l.page(ctx, cluster.ReadLogRequest{Task: alias, From: uint64(last)})
		if err != nil {
			return err
		}
		entries := page.Entries
		if last != 0 {
			if len(entries) > 0 && entries[0].Pos == uint64(last) {
				entries = entries[1:]
			} else if err := l.restart(alias); err != nil {
				return err
			}
		}
		if err := l.add(alias, entries); err != nil || !page.More {
			return err
		}
	}
}

// files reads the files of a task on. They come before its log: one that is removed meanwhile has outlived the
// snapshots that need it. A nimbus that knows no files finds nothing from the log's end on.
func (l *logCopy) files(ctx context.Context, task msgid.Alias) error {
	q := cluster.ReadLogRequest{Task: task, Files: true, From: math.MaxInt64}
	for {
		list, err := l.page(ctx, q)
		if err != nil {
			return err
		}
		for _, q.File = range list.Files {
			if err := l.file(ctx, task, q.File); err != nil {
				return err
			}
		}
		if !list.More {
			return nil
		}
	}
}

func (l *logCopy) file(ctx context.Context, task msgid.Alias, name string) error {
	id, _ := checkpoint.ParseFileID(name)
	for alias := checkpoint.FileAlias(task, id); ; {
		page, err := l.page(ctx, cluster.ReadLogRequest{Task: task, File: name, From: uint64(l.read[alias]) + 1})
		if err != nil {
			return err
		}
		if err := l.add(alias, page.Entries); err != nil || !page.More {
			return err
		}
	}
}

func (l *logCopy) page(ctx context.Context, q cluster.ReadLogRequest) (*cluster.ReadLogReply, error) {
	q.Name = l.record.Instance.Name()
	page, err := ask[*cluster.ReadLogReply](ctx, l.c, cluster.Operate, cluster.VerbReadLog, q)
	if err == nil && page.Instance != l.record.Instance {
		err = fmt.Errorf("topology %s was changed while its log was copied: try again", q.Name)
	}
	return page, err
}

func (l *logCopy) add(alias msgid.Alias, entries []cluster.LogEntry) error {
	for _, e := range entries {
		at := checkpoint.Pos(e.Pos)
		if err := l.w.Add(alias, checkpoint.Entry{Pos: at, Data: e.Data}); err != nil {
			return err
		}
		l.read[alias], l.newest = at, max(l.newest, at)
	}
	return nil
}

func (l *logCopy) restart(alias msgid.Alias) error {
	l.again = true
	delete(l.read, alias)
	return l.w.Restart(alias)
}
