package main

import (
	"runtime"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/stored"
)

func versionCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use: "version", Short: "Show which Askback this is: version, commit, Go, format of stored data", Args: exactly(0),
		Long: `Version shows the version and the commit of this program, and the versions of Go and of the cluster's messages (runtime). Programs
of different commits work together while their runtime is the same. "askback list" shows the version of the nimbus that leads and
supervisors with another one, "askback describe" the one that a topology was built with.

Format is the version of stored data. A program writes that format, reads it and all older ones, and refuses newer ones.`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s := &session{json: asJSON, out: cmd.OutOrStdout()}
			v := view.Version{Build: view.Build(build.Current()), Runtime: cluster.Runtime, Format: stored.Format, Platform: runtime.GOOS + "/" + runtime.GOARCH}
			return s.print(v, func() { s.say("askback %s, %s", daemon.Version(), v.Platform) })
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}
