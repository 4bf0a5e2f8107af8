package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/msgid"
)

func replayCommand() *cobra.Command {
	var task msgid.Alias
	var path string
	o := &oneTopology{
		use: "replay NAME TASK", short: "Execute a task again on this machine, in a debugger",
		long: `Replay copies the log of a task, and of the tasks that it descends from, to a file, and prints the command line with which your own program
executes that task again: with the tuples that it consumed, in that order, the same time and the same random numbers. Nothing in the cluster changes,
and the topology goes on. It needs the role operate, and the strategy backtrack. The file holds the state of these tasks.
The flags are those of programs of package cli; one with a command line of its own calls askback.Replay with askback.WithTaskLog.

The replay begins at the oldest snapshot in the log, some minutes ago. It makes the tuples again, so it needs what the spouts read.`,
		example: `  askback replay wordcount count.1
  dlv exec ./wordcount -- --replay count.1 --task-log wordcount-count.1.log`,
		more: 1, complete: tasksOf,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().StringVarP(&path, "output", "o", "", "`file` to write (default: NAME-TASK.log in this directory)")
		},
	}
	o.check = func(args []string) (err error) {
		task, err = msgid.ParseAlias(args[1])
		return err
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		return s.copyLog(ctx, args[0], task, cmp.Or(path, args[0]+"-"+args[1]+".log"))
	}
	return o.command()
}

// copyLog writes the file, and prints what to do with it. A file that could not be written whole is removed.
func (s *session) copyLog(ctx context.Context, name string, task msgid.Alias, path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("write the task log: %w; --output names another file", err)
	}
	out := bufio.NewWriter(file)
	record, tasks, err := s.CopyLog(ctx, name, task, out)
	err = errors.Join(err, out.Flush())
	written, serr := file.Stat()
	if err = errors.Join(err, serr, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	v := &view.Replay{File: path, Task: task.String(), Tasks: tasks, SizeBytes: written.Size()}
	v.Args = append([]string{"--replay", v.Task, "--task-log", path}, record.Args...)
	return s.print(v, func() {
		s.say("%s: the logs of %d tasks, %s; with the program that was submitted:", v.File, v.Tasks, size(v.SizeBytes))
		var args strings.Builder
		for _, arg := range v.Args {
			args.WriteString(" " + quoted(arg))
		}
		s.say("  dlv exec PROGRAM --%s", args.String())
		if len(record.Secrets().Boxes) > 0 {
			s.say("  its secrets are not in the log: add --secret-file for each")
		}
	})
}
