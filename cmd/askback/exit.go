package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/inspect"
)

// Exit statuses, for scripts.
const (
	exitError       = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitConflict    = 4
	exitUnreachable = 5
	exitDenied      = 6
	exitNoKey       = 7   // of state
	exitInterrupted = 130 // as a shell reports a command that Ctrl-C ended
)

const exitHelp = `Exit statuses: 0 it was done, 1 it failed, 2 the command line or a name is wrong, 3 there is no such topology, 4 it
exists or is not in a state for this, 5 no nimbus answers or there is no room (try later; the error says if the request may
have been carried out), 6 it is not permitted.`

func usage(err error) error { return daemon.Usage(err) }

// exitStatus returns the exit status of an error.
func exitStatus(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, context.Canceled):
		return exitInterrupted
	case errors.Is(err, errNoKey):
		return exitNoKey
	case errors.As(err, new(*inspect.KeyError)), errors.As(err, new(*inspect.NoStepError)):
		return exitUsage
	case errors.Is(err, cluster.ErrName), errors.Is(err, auth.ErrOptions), errors.Is(err, auth.ErrUnknownUser), errors.Is(err, daemon.ErrUsage),
		errors.Is(err, natscluster.ErrAddress), strings.HasPrefix(err.Error(), "unknown command"):
		return exitUsage
	case errors.Is(err, client.ErrDenied), errors.Is(err, natscluster.ErrInsecure), errors.Is(err, natscluster.ErrCredentials):
		return exitDenied
	case errors.Is(err, client.ErrUnreachable), errors.Is(err, cluster.ErrNoNimbus):
		return exitUnreachable
	}
	return cmp.Or(exitOfCode[cluster.CodeOf(err)], exitError)
}

var exitOfCode = map[cluster.ErrCode]int{
	cluster.CodeNotFound:    exitNotFound,
	cluster.CodeConflict:    exitConflict,
	cluster.CodeUnavailable: exitUnreachable,
	cluster.CodeBadRequest:  exitUsage,
}

// interrupted returns the words for a command that Ctrl-C has ended. It does not take back a request that was sent.
func interrupted(err error) error {
	stopped := errors.New("interrupted")
	if sent := (*client.UnknownError)(nil); errors.As(err, &sent) {
		return &client.UnknownError{Check: sent.Check, Err: stopped}
	}
	return stopped
}

// exactly is cobra.ExactArgs with an error that shows the usage.
func exactly(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != n {
			return usage(fmt.Errorf("want %q, got %d arguments", cmd.UseLine(), len(args)))
		}
		return nil
	}
}
