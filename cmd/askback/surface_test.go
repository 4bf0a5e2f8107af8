package main

import (
	"context"
	"errors"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/askback/askback/internal/bench"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/sim"
	"github.com/askback/askback/internal/sim/clustersim"
	"github.com/askback/askback/internal/testkit/surface"
)

// printed has a value of the type that each command prints with --json.
var printed = map[string]any{
	"askback submit": view.Topology{}, "askback kill": view.Topology{}, "askback restart": view.Topology{},
	"askback activate": view.Topology{}, "askback deactivate": view.Topology{}, "askback rebalance": view.Topology{},
	"askback task-log": view.Topology{}, "askback log-level": view.Topology{}, "askback skip": view.Topology{},
	"askback secret": view.Topology{}, "askback adopt": view.Topology{},

	"askback list":         view.List{},
	"askback describe":     view.Description{},
	"askback top":          view.Top{},
	"askback explain":      view.Events{},
	"askback time":         view.EventTime{},
	"askback logs":         client.LogLine{},
	"askback keys":         view.Keys{},
	"askback state":        view.State{}, // a line is one of its steps or entries
	"askback profile":      view.Profile{},
	"askback replay":       view.Replay{},
	"askback savepoint":    view.Savepoint{},
	"askback upgrade":      view.Move{},
	"askback restore":      view.Restore{},
	"askback rollback":     view.Move{},
	"askback scrub":        view.Topology{},
	"askback drain-host":   view.HostDrain{},
	"askback remove-host":  view.Supervisor{},
	"askback programs":     view.Programs{},
	"askback version":      view.Version{},
	"askback auth init":    auth.Summary{},
	"askback sim":          sim.Report{},
	"askback sim cluster":  clustersim.Report{},
	"askback bench":        report.Report{}, // also the file of --json-file
	"askback bench scores": bench.Scores{},  // likewise

	"askback bench connectors": bench.Connectors{},
	"askback bench strategies": bench.Strategies{},
	"askback bench life":       bench.Life{},
	"askback bench state":      bench.State{},
	"askback bench jobs":       bench.Jobs{},
	"askback bench tables":     bench.Tables{},

	"askback tap": nil, // it is written by hand: package client lists it
	"askback ui":  nil, // it prints no JSON
}

func TestSurface(t *testing.T) {
	l := surface.New(t)
	for _, program := range []*cobra.Command{root(), daemon.NimbusCommand(), daemon.SupervisorCommand()} {
		program.InitDefaultHelpCmd()
		if program.HasSubCommands() {
			program.InitDefaultCompletionCmd()
		}
		addCommand(t, l, program)
	}
	for _, table := range allTables() {
		for _, s := range table.Settings() {
			l.Add("setting %s: key %s, variable %s", table.Program(), s.Name, s.Variable())
		}
	}
	for meaning, err := range map[string]error{
		"done":                      nil,
		"failed":                    errors.New("failed"),
		"interrupted":               context.Canceled,
		"wrong command line":        daemon.ErrUsage,
		"unknown command":           errors.New("unknown command"),
		"invalid name":              cluster.ErrName,
		"invalid address":           natscluster.ErrAddress,
		"invalid options of auth":   auth.ErrOptions,
		"unknown user":              auth.ErrUnknownUser,
		"not permitted":             client.ErrDenied,
		"insecure connection":       natscluster.ErrInsecure,
		"unusable credentials":      natscluster.ErrCredentials,
		"no server answers":         client.ErrUnreachable,
		"no nimbus answers":         cluster.ErrNoNimbus,
		"no such key":               errNoKey,
		"no such topology":          &cluster.RequestError{Code: cluster.CodeNotFound},
		"not in a state for this":   &cluster.RequestError{Code: cluster.CodeConflict},
		"no room, try later":        &cluster.RequestError{Code: cluster.CodeUnavailable},
		"nimbus rejects the values": &cluster.RequestError{Code: cluster.CodeBadRequest},
	} {
		l.Add("exit askback: %s: %d", meaning, exitStatus(err))
	}
	l.JSON("askback explain --follow", view.Event{})
	l.JSON("/readyz of askback server", serverHealth{})
	l.JSON("/readyz of askback ui", uiHealth{})
	for _, dir := range []string{".", "../../internal/cluster/view", "../../internal/bench"} {
		l.Covers(dir)
	}
	l.Check()
}

// addCommand adds a command and those below it. Hidden ones are left out: the program calls them
// only in copies of itself.
func addCommand(t *testing.T, l *surface.List, c *cobra.Command) {
	if c.Hidden {
		return
	}
	path := c.CommandPath()
	l.Add("command %s", path)
	for _, alias := range c.Aliases {
		l.Add("command %s, also called %s", path, alias)
	}
	c.InitDefaultHelpFlag()
	c.InitDefaultVersionFlag()
	c.Flags().AddFlagSet(c.InheritedFlags())
	c.Flags().VisitAll(func(f *pflag.Flag) {
		l.Add("flag %s --%s %s", path, f.Name, f.Value.Type())
		if f.Shorthand != "" {
			l.Add("flag %s --%s, also -%s", path, f.Name, f.Shorthand)
		}
	})
	if value, listed := printed[path]; value != nil {
		l.JSON(path, value)
	} else if !listed && c.Flags().Lookup("json") != nil {
		t.Errorf("%s has --json: add what it prints to the table printed", path)
	}
	for _, below := range c.Commands() {
		addCommand(t, l, below)
	}
}
