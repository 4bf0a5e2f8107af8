package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/auth"
)

func authUpgradeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "upgrade DIR", Short: "Bring the keys of release 0.4 or earlier up to date",
		Long: `Upgrade gives people and supervisors a NATS account of their own, ` +
			`in which they cannot forge the cluster's records.
The store stays as it is. DIR must have the keys in offline, the servers' configurations, trust and nimbus.creds.

All credentials in DIR are made again, with the same keys. Those that are elsewhere end: copy them to DIR first, or make
new ones with "askback auth add". ` +
			`Stop nimbus and the supervisors, hand out the changed files, and restart the servers.`,
		Args: exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			files, err := auth.Upgrade(args[0])
			if err != nil {
				return err
			}
			s := &session{out: cmd.OutOrStdout()}
			s.say("changed: %s", strings.Join(files, ", "))
			s.say("give each file to its owner, and trust to every nimbus and supervisor; then restart the servers")
			return s.failed
		},
	}
}
