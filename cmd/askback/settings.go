package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/settings"
)

func settingsCommand() *cobra.Command {
	var names []string
	for _, t := range allTables() {
		names = append(names, t.Program())
	}
	return &cobra.Command{
		Use: "settings [PROGRAM]", Short: "Print all settings of all programs, with units and defaults", GroupID: groupCluster,
		Long:              `Settings prints, in Markdown, the settings of nimbus, supervisor, and the commands of askback that ask a cluster.`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return writeReference(cmd.OutOrStdout())
			}
			if i := slices.Index(names, args[0]); i >= 0 {
				return allTables()[i].Reference(cmd.OutOrStdout())
			}
			return usage(fmt.Errorf("there is no program %.40q: there are %s", args[0], strings.Join(names, ", ")))
		},
	}
}

func allTables() []*settings.Table { return append(daemon.Tables(), new(clientFlags).settings()) }

const reference = `# Settings

The output of "askback settings". Each setting is a flag (` + "`--stop-wait 5s`" + `), an environment variable (` + "`ASKBACK_STOP_WAIT=5s`" + `) and
a key of the YAML file that ` + "`--config`" + ` names (` + "`stop-wait: 5s`" + `). A flag wins over the environment, which wins over the file,
which wins over the default. A key that is no setting is an error.

`

// writeReference writes docs/settings.md.
func writeReference(w io.Writer) error {
	if _, err := io.WriteString(w, reference); err != nil {
		return err
	}
	for i, t := range allTables() {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if err := t.Reference(w); err != nil {
			return err
		}
	}
	return nil
}
