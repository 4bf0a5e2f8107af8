package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
)

func secretCommand() *cobra.Command {
	var given client.Submission
	var files, remove []string
	o := &oneTopology{
		use: "secret NAME", short: "Replace, add or remove secrets of a running topology",
		long: `Secret changes the secrets that it names, and keeps the others. The program stays. New workers take over
with the new values, as in an upgrade: if they cannot start, the job goes on with the old ones. A source may find a
password wrong only afterwards, so disable the old one once "askback list" shows that the job works. A job that has
failed tries again.

If the job's state cannot move, or with --no-drain, its workers restart and recover as after a crash.

Upgrades and rollbacks keep these secrets. "askback describe" shows their names.`,
		example: `  askback secret orders --secrets-key secrets.pub --secret-file db=new-password
  askback secret orders --remove token`,
		flags: func(cmd *cobra.Command) {
			bindSecrets(cmd, &files, &given)
			cmd.Flags().BoolVar(&given.NoDrain, "no-drain", false,
				"restart the workers in place; only for a job whose output does not depend on these secrets")
			cmd.Flags().StringArrayVar(&remove, "remove", nil, "take away the secret of this `NAME`; repeatable")
		},
	}
	o.check = func([]string) (err error) {
		if given.Secrets, err = secretFiles(files); err != nil {
			return err
		}
		for _, name := range remove {
			if given.Secrets[name] != "" {
				return fmt.Errorf("the secret %q is both given and removed", name)
			}
		}
		if len(files)+len(remove) == 0 {
			return errors.New("nothing is to change: give --secret-file NAME=PATH, or --remove NAME")
		}
		return nil
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		given.Name = args[0]
		r, err := s.ChangeSecrets(ctx, given, remove, s.doing)
		return s.changed(r, err, func() { s.say("%s runs with %s", args[0], secretsText(r)) })
	}
	return o.command()
}

// secretsText names the secrets of a topology.
func secretsText(r *cluster.Record) string {
	names := r.Secrets().Names()
	if len(names) == 0 {
		return "no secrets"
	}
	return "the secrets " + strings.Join(names, ", ")
}

// tell prints a remark beside the command's answer.
func (s *session) tell(text string) { fmt.Fprintln(s.err, printable(text)) }
