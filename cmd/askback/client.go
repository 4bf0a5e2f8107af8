package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/msgid"
)

// clientFlags are the flags of all commands that send requests to a cluster.
type clientFlags struct {
	natscluster.Connection
	timeout time.Duration
	json    bool
	table   *settings.Table
}

// bind adds the flags to a command.
func (c *clientFlags) bind(cmd *cobra.Command) {
	c.table = c.settings()
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.BoolVar(&c.json, "json", false, "print JSON")
	c.table.Bind(flags)
}

// settings returns the table of the flags that may also be set in the environment or a file.
func (c *clientFlags) settings() *settings.Table {
	c.timeout = 5 * time.Second
	t := settings.New("askback")
	daemon.AddConnection(t, &c.Connection)
	t.Add(&c.timeout, settings.Setting{Name: "timeout", About: "how long to wait for an answer"})
	return t
}

// errTimeout occurs when the command line has an invalid timeout.
var errTimeout = errors.New("--timeout: want more than 0, such as 5s")

// connected runs f with a session, and adds the remedy to its error.
func (c *clientFlags) connected(cmd *cobra.Command, f func(*session) error) error {
	if err := c.table.Resolve(); err != nil {
		return usage(err)
	}
	if c.timeout <= 0 {
		return usage(errTimeout)
	}
	s := c.offline(cmd)
	var err error
	s.Client, err = client.Dial(client.Options{
		Connection: c.Connection, Name: "askback " + cmd.Name(), Timeout: c.timeout,
		OnWaiting: func() { fmt.Fprintln(s.err, "waiting for an answer of nimbus …") },
	})
	if err == nil {
		defer s.Close()
		err = f(s)
	}
	return remedy(err, c.timeout)
}

// running returns the RunE of a command that does nothing without a session.
func (c *clientFlags) running(f func(ctx context.Context, s *session, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return c.connected(cmd, func(s *session) error { return f(cmd.Context(), s, args) })
	}
}

// offline returns a session that only prints.
func (c *clientFlags) offline(cmd *cobra.Command) *session {
	return &session{timeout: c.timeout, json: c.json, out: cmd.OutOrStdout(), err: cmd.ErrOrStderr()}
}

// A session is a connection to the cluster, for one command, and where the command prints.
type session struct {
	*client.Client
	timeout  time.Duration
	json     bool
	out, err io.Writer
	failed   error // the first of say and table
}

// print prints an answer as JSON, or in words.
func (s *session) print(answer any, words func()) error {
	if !s.json {
		words()
		return s.failed
	}
	e := jsonLines(s.out)
	e.SetIndent("", "  ")
	return e.Encode(answer)
}

// jsonLines returns an encoder that leaves the > of channels as it is.
func jsonLines(w io.Writer) *json.Encoder {
	e := json.NewEncoder(terminal.JSON(w))
	e.SetEscapeHTML(false)
	return e
}

func (s *session) say(format string, args ...any) {
	_, err := fmt.Fprintln(s.out, printable(fmt.Sprintf(format, args...)))
	s.failed = cmp.Or(s.failed, err)
}

// mention is say for a text, unless that is empty.
func (s *session) mention(format, text string) {
	if text != "" {
		s.say(format, text)
	}
}

func (s *session) table(head []string, rows [][]string) {
	s.failed = cmp.Or(s.failed, writeTable(s.out, head, rows))
}

// section prints a table after an empty line, unless it has no rows.
func (s *session) section(head []string, rows [][]string) {
	if len(rows) > 0 {
		s.say("")
		s.table(head, rows)
	}
}

// remedy adds to an error of a client the remedy of its user.
func remedy(err error, waited time.Duration) error {
	switch {
	case errors.Is(err, client.ErrDenied) && (errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrAuthExpired)):
		return fmt.Errorf("%w; --creds names a file of yours that \"askback auth init\" has made; "+
			"\"askback dev\" and \"askback server\" admit only the user who has started them", err)
	case errors.Is(err, client.ErrDenied):
		return fmt.Errorf("%w: use the --creds of a user who has it", err)
	case errors.As(err, new(*client.UnknownError)) && !errors.Is(err, context.Canceled):
		return fmt.Errorf("%w; --timeout waits longer than %v", err, waited)
	case errors.Is(err, client.ErrUnreachable):
		return fmt.Errorf("%w; is it running, and is --server right? \"askback dev\" starts a cluster on this machine", err)
	case errors.Is(err, cluster.ErrNoNimbus) && !errors.Is(err, context.Canceled):
		return fmt.Errorf("no nimbus answered within %v: running topologies go on without, as long as the NATS servers take their logs; start one (see \"nimbus --help\"), and check --server and --prefix; one that runs cannot lead while the NATS servers take no writes, such as on a full disk: %w", waited, err)
	}
	return err
}

// topologyName checks a name from the command line.
func topologyName(name string) error { return cluster.CheckName("topology", name, cluster.MaxName) }

// oneHost checks the arguments of a command about a supervisor.
var oneHost = cobra.MatchAll(exactly(1), func(_ *cobra.Command, args []string) error {
	return cluster.CheckName("supervisor", args[0], msgid.MaxName)
})

// A oneTopology is a command whose first argument names a topology.
type oneTopology struct {
	clientFlags
	use, short, long, example string
	more                      int  // further arguments
	optional                  bool // without a name the command is about the cluster
	complete                  func(s *session, ctx context.Context, name string) []string
	flags                     func(cmd *cobra.Command)
	check                     func(args []string) error // of the command line, before any request
	run                       func(ctx context.Context, s *session, args []string) error
}

// command makes the command.
func (o *oneTopology) command() *cobra.Command {
	cmd := &cobra.Command{
		Use: o.use, Short: o.short, Long: o.long, Example: o.example, GroupID: groupTopologies,
		Args: func(cmd *cobra.Command, args []string) error {
			if o.optional && len(args) == 0 {
				return nil
			}
			if err := exactly(1+o.more)(cmd, args); err != nil {
				return err
			}
			return topologyName(args[0])
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.check != nil {
				if err := o.check(args); err != nil {
					return usage(err)
				}
			}
			return o.running(o.run)(cmd, args)
		},
		ValidArgsFunction: o.completion,
	}
	if o.flags != nil {
		o.flags(cmd)
	}
	o.bind(cmd)
	return cmd
}
