package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task"
)

func skipCommand() *cobra.Command {
	o := &oneTopology{
		use: "skip NAME TUPLE", short: "Let a failed topology go on without the tuple at which it has failed",
		long: `Skip gives up one tuple, and activates the topology. "askback describe" shows the tuple, and this command with its name.
The tuple counts as dropped. All state is kept.`,
		example: `  askback skip wordcount count.1:42:9f3a1c07b2e4`,
		more:    1, complete: func(*session, context.Context, string) []string { return nil },
	}
	o.check = func(args []string) error { return task.CheckSkip(args[1]) }
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := s.Skip(ctx, args[0], args[1])
		return s.changed(r, err, func() { s.say("%s skips %s, and is %s", args[0], args[1], r.Status) })
	}
	return o.command()
}

// offerSkip prints the command that skips the tuple of a failure, if there is one.
func (s *session) offerSkip(name string, f *status.Failure) {
	if f != nil && f.Skip != "" {
		s.say("to go on without this tuple: askback skip %s %s", name, f.Skip)
	}
}
