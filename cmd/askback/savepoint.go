package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/savepoint"
)

// saving is one call of the command savepoint.
type saving struct {
	clientFlags
	check    string
	dir      string
	stop     bool
	schedule savepoint.Schedule
}

// A taker writes one savepoint, and tells for how long its topology has read no input.
type taker func(ctx context.Context, to savepoint.File) (m *savepoint.Manifest, pause time.Duration, err error)

func savepointCommand() *cobra.Command {
	p := &saving{}
	cmd := &cobra.Command{
		Use: "savepoint NAME DEST", Short: "Write a topology's state to a file, once or on a schedule", GroupID: groupTopologies,
		Long: `Savepoint writes the state of all steps of a topology, and the positions of its sources, to the new file DEST. The topology
goes on, but for a short pause. Any program can begin from the file, on any cluster or by itself: "askback submit --from",
or the program's own --from. The file is there whole or not at all, and only its owner may read it. It needs the role operate.
Ctrl-C ends the savepoint, and leaves no file.

Here and in every other command, a savepoint or a directory of them may be s3://bucket/key. The command reaches the bucket itself,
with the usual credentials of AWS, and AWS_ENDPOINT_URL for another store. The bucket's policy decides who may read it.

With --stop the topology stays stopped at the savepoint, so its sinks write nothing beyond it: that is how it moves to another
cluster. "askback activate" lets it go on, and "askback kill" ends it.

With --every, DEST is a directory, and the command takes savepoints until it is interrupted: that is the backup. One that fails is
reported, and tried again within a minute. --keep removes older files of this schedule's own naming, after a newer one is whole.
It never removes those from before the topology was last submitted, empty or from a file.

With --dir and no NAME it asks the program that runs by itself with that --dir. If that was stopped by a drain, the savepoint
is of that moment.

With --check it reads a whole file, and lists its steps. That needs no cluster.`,
		Example: `  askback savepoint wordcount words.savepoint
  askback savepoint wordcount backups --every 1h --keep 24
  askback savepoint wordcount s3://backups/wordcount --every 1h --keep 24
  askback savepoint --dir store words.savepoint
  askback savepoint --check words.savepoint`,
		Args:              p.args,
		RunE:              p.run,
		ValidArgsFunction: p.nameThenFile,
	}
	flags := cmd.Flags()
	flags.BoolVar(&p.stop, "stop", false, "leave the topology stopped at the savepoint")
	flags.DurationVar(&p.schedule.Every, "every", 0, "take one now and at this interval, into the directory DEST")
	flags.IntVar(&p.schedule.Keep, "keep", 0, "with --every: how many files to keep (default: all)")
	flags.StringVar(&p.dir, "dir", "", "the `directory` of a local run, in place of NAME")
	flags.StringVar(&p.check, "check", "", "verify this `file` and list its steps, instead of taking a savepoint")
	p.bind(cmd)
	return cmd
}

func (p *saving) args(cmd *cobra.Command, args []string) error {
	given := cmd.Flags().Changed
	switch {
	case given("check") && (p.check == "" || len(args) > 0 || p.stop || given("every") || given("keep") || given("dir")):
		return usage(errors.New("--check takes a file, and nothing else"))
	case given("check"):
		return nil
	case given("dir") && (p.stop || given("every") || given("keep")):
		return usage(errors.New("--dir takes one savepoint: SIGTERM stops a local run, and its own --savepoint-dir has a schedule"))
	case given("dir") && (p.dir == "" || len(args) != 1):
		return usage(errors.New("--dir takes a directory, and DEST without NAME"))
	case given("dir"):
		return nil
	case given("keep") && !given("every"):
		return usage(errors.New("--keep is for --every"))
	case given("every") && p.stop:
		return usage(errors.New("--stop and --every: a topology that is stopped needs one savepoint only"))
	case given("every") && p.schedule.Check() != nil:
		return usage(p.schedule.Check())
	}
	if err := exactly(2)(cmd, args); err != nil {
		return err
	}
	return topologyName(args[0])
}

func (p *saving) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	if p.check != "" {
		return checkSavepoint(ctx, p.offline(cmd), savepoint.File(p.check))
	}
	if p.dir != "" {
		s := p.offline(cmd)
		return p.take(ctx, s, p.dir, args[0], func(ctx context.Context, to savepoint.File) (*savepoint.Manifest, time.Duration, error) {
			return p.takeLocal(ctx, s, to)
		})
	}
	return p.connected(cmd, func(s *session) error {
		name := args[0]
		if p.schedule.Every > 0 { // a wrong name is not to be tried for ever
			if _, err := s.Describe(ctx, name); err != nil {
				return err
			}
		}
		return p.take(ctx, s, name, args[1], func(ctx context.Context, to savepoint.File) (*savepoint.Manifest, time.Duration, error) {
			ask := client.Saving{Name: name, File: to, Stop: p.stop, Every: p.schedule.Every, Progress: moving(s.err, "fetched")}
			if p.schedule.Every == 0 {
				var mu sync.Mutex
				ask.Doing = func(stage string) { mu.Lock(); defer mu.Unlock(); s.doing(stage) }
				ask.Stored = writing(ask.Doing)
			}
			m, done, err := s.Savepoint(ctx, ask)
			if done == nil {
				return nil, 0, err
			}
			if err != nil && p.stop {
				fmt.Fprintf(s.err, "%s is stopped, and no file is written: take the savepoint again, or let it go on with \"askback activate %[1]s\"\n", name)
			}
			if done.Record.Status == cluster.Failed { // it has not paused, and does not go on
				return m, 0, err
			}
			return m, done.Pause, err
		})
	})
}

// writing reports how much of a savepoint is written, at most once a second.
func writing(doing func(string)) func(done int64) {
	reported := time.Now()
	return func(done int64) {
		if time.Since(reported) >= time.Second {
			reported = time.Now()
			doing("written " + size(done))
		}
	}
}

// takeLocal is the taker of --dir.
func (p *saving) takeLocal(ctx context.Context, s *session, to savepoint.File) (*savepoint.Manifest, time.Duration, error) {
	job, err := jobdir.Open(ctx, p.dir)
	if err != nil {
		return nil, 0, err
	}
	if job.Stale != "" {
		fmt.Fprintln(s.err, printable(job.Stale))
	}
	job.Progress = writing(s.doing)
	m, err := job.Save(ctx, to)
	return m, 0, errors.Join(err, job.Close())
}

// take takes one savepoint, or runs the schedule.
func (p *saving) take(ctx context.Context, s *session, name, dest string, take taker) error {
	var v *view.Savepoint
	one := func(ctx context.Context, to savepoint.File) error {
		m, pause, err := take(ctx, to)
		if err != nil {
			return err
		}
		if v, err = viewOfFile(ctx, to, m); err == nil {
			v.PauseSeconds, v.Stopped = pause.Seconds(), p.stop
		}
		return err
	}
	if p.schedule.Every == 0 {
		if err := one(ctx, savepoint.File(dest)); err != nil {
			return err
		}
		return s.print(v, func() { s.say("%s", savedText(name, v)) })
	}
	p.schedule.Dir, p.schedule.Name, p.schedule.Take = dest, name, one
	if savepoint.Remote(dest) { // a wrong bucket is not to be tried for ever
		if _, err := p.schedule.Files(ctx); err != nil {
			return err
		}
	}
	p.schedule.Report = func(t savepoint.Turn) error { return p.report(s, t, v) }
	return p.schedule.Run(ctx)
}

// report prints a turn of the schedule: with --json one line.
func (p *saving) report(s *session, t savepoint.Turn, v *view.Savepoint) error {
	if errors.Is(t.Err, client.ErrDenied) {
		return t.Err
	}
	if t.Err != nil {
		fmt.Fprintln(s.err, printable(fmt.Sprintf("no savepoint was taken: %v; the next try is at %s", remedy(t.Err, p.timeout), t.Next.Format(time.TimeOnly))))
		return nil
	}
	if t.Others != nil {
		fmt.Fprintln(s.err, printable(fmt.Sprintf("warning: %s was submitted anew, and %s; if it has started empty by mistake, kill it, and submit it with --from",
			p.schedule.Name, savepoint.OthersText(t.Others))))
	}
	if t.Stuck != nil {
		fmt.Fprintln(s.err, printable("older savepoints stay: "+t.Stuck.Error()))
	}
	for _, f := range t.Removed {
		v.Removed = append(v.Removed, string(f))
	}
	if s.json {
		return json.NewEncoder(terminal.JSON(s.out)).Encode(v)
	}
	s.say("%s", savedText(p.schedule.Name, v))
	return s.failed
}

func savedText(name string, v *view.Savepoint) string {
	text := fmt.Sprintf("%s: %s, %s", v.File, numeral.Plural(len(v.Steps), "step"), size(v.SizeBytes))
	if v.Stopped {
		text += "; " + name + " is stopped at this savepoint"
	} else if v.PauseSeconds > 0 {
		text += "; " + name + " goes on after " + pauseText(time.Duration(v.PauseSeconds*float64(time.Second)))
	}
	if len(v.Removed) > 0 {
		text += "; removed " + strings.Join(v.Removed, ", ")
	}
	return text
}

func viewOfFile(ctx context.Context, f savepoint.File, m *savepoint.Manifest) (*view.Savepoint, error) {
	size, err := f.Size(ctx)
	if err != nil {
		return nil, err
	}
	return view.OfSavepoint(f, size, m), nil
}

// ownTables are the words for the tables of what a source or a sink keeps by itself, which are stored under the name of a method.
var ownTables = map[string]string{
	"Leave()": "position", "Position()": "position", "Snapshot()": "snapshot", "Fields()": "fields",
}

// checkSavepoint reads a whole file, and prints its steps.
func checkSavepoint(ctx context.Context, s *session, f savepoint.File) error {
	m, err := f.Check(ctx)
	if err != nil {
		return err
	}
	v, err := viewOfFile(ctx, f, m)
	if err != nil {
		return err
	}
	return s.print(v, func() {
		s.say("%s is whole: the state of %s at %s, %s", f, v.Topology, v.CreatedAt.Local().Format(time.DateTime), size(v.SizeBytes))
		var rows [][]string
		for _, step := range v.Steps {
			var tables []string
			for _, name := range step.Tables {
				tables = append(tables, cmp.Or(ownTables[name], name))
			}
			rows = append(rows, []string{step.Name, step.Role, fmt.Sprint(step.Tasks), numeral.Grouped(step.Entries), size(step.SizeBytes), strings.Join(tables, ", ")})
		}
		s.section([]string{"STEP", "ROLE", "TASKS", "ENTRIES", "SIZE", "STATE"}, rows)
		for _, step := range v.Steps {
			if step.InFlightTuples > 0 {
				s.say("%s", flightText(step.InFlightTuples, step.Name))
			}
		}
	})
}
