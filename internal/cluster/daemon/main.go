package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/stored"
)

// Main runs a command until it ends, or until SIGTERM or Ctrl-C ends it.
func Main(cmd *cobra.Command) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := Execute(ctx, cmd)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %s\n", cmd.Name(), strings.Map(terminal.Rune, withhold.Passwords(err.Error())))
		os.Exit(exitStatus(err))
	}
}

// ErrUsage marks errors of the command line and of settings: the exit status is 2 then.
var ErrUsage = errors.New("usage")

// A usageError is an error of the command line. It prints as the error that it wraps.
type usageError struct{ error }

func (e usageError) Unwrap() []error { return []error{e.error, ErrUsage} }

// Usage marks an error as one of the command line.
func Usage(err error) error { return usageError{err} }

// exitStatus returns the exit status of an error of nimbus or supervisor.
func exitStatus(err error) int {
	for _, wrong := range []error{ErrUsage, cluster.ErrName, natscluster.ErrAddress, natscluster.ErrInsecure, natscluster.ErrCredentials} {
		if errors.Is(err, wrong) {
			return 2
		}
	}
	return 1
}

// Execute runs a command. An error that occurs before the command itself runs is one of the command line: flags, arguments, and flags
// that exclude each other.
func Execute(ctx context.Context, cmd *cobra.Command) error {
	began := false
	noteRuns(cmd, &began)
	err := cmd.ExecuteContext(ctx)
	if err != nil && !began {
		return Usage(wantNumber(err))
	}
	return err
}

// wantNumber puts the error of a flag whose value is no number into a user's words; it returns others as they are.
func wantNumber(err error) error {
	invalid, number := (*pflag.InvalidValueError)(nil), (*strconv.NumError)(nil)
	if !errors.As(err, &invalid) || !errors.As(err, &number) {
		return err
	}
	want := "want a whole number"
	switch {
	case errors.Is(number, strconv.ErrRange):
		want = "the number is too large"
	case number.Func == "ParseFloat":
		want = "want a number"
	case number.Func == "ParseBool":
		want = "want true or false"
	}
	return fmt.Errorf("--%s %.80q: %s", invalid.GetFlag().Name, invalid.GetValue(), want)
}

// noteRuns sets began when a command, or one below it, runs.
func noteRuns(cmd *cobra.Command, began *bool) {
	if run := cmd.RunE; run != nil {
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			*began = true
			return run(cmd, args)
		}
	}
	for _, below := range cmd.Commands() {
		noteRuns(below, began)
	}
}

// Tables returns the settings of all programs, for the reference.
func Tables() []*settings.Table {
	return []*settings.Table{newNimbus().table, newSupervisor().table}
}

// Version describes this build, and the versions of the formats that it shares with others.
func Version() string {
	return fmt.Sprintf("%v, runtime %s, format %d", build.Current(), cluster.Runtime, stored.Format)
}

// command completes a command with the parts that both have in common.
func command(cmd *cobra.Command, table *settings.Table) *cobra.Command {
	cmd.Args = cobra.NoArgs
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.Version = Version()
	cmd.Long += "\n\n" + settings.Explained(table.Program())
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	cmd.Flags().SortFlags = false
	table.Bind(cmd.Flags())
	Wrap(cmd)
	return cmd
}

// Wrap breaks the lines of a command's help text, and of those below it.
func Wrap(cmd *cobra.Command) {
	cmd.SetUsageTemplate(strings.ReplaceAll(cmd.UsageTemplate(), ".FlagUsages ", ".FlagUsagesWrapped 118 "))
}
