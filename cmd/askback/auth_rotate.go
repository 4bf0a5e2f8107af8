package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
)

const (
	toServers     = "copy them to the NATS servers, and send each SIGHUP"
	toEverybody   = "copy it to every server, nimbus, supervisor and user, and send the servers SIGHUP"
	toSubmitters  = "copy it to every user who submits"
	toSupervisors = "copy it to every supervisor"
)

// afterStep tells what the user does with the files of a step.
var afterStep = map[auth.Key]map[auth.Step]string{
	auth.CA: {auth.Add: toEverybody, auth.Use: toServers, auth.Retire: toEverybody},
	auth.IssuerKey: {
		auth.Add: toServers,
		auth.Use: "copy it to every nimbus, and wait for a day (nimbus's --login-for); " +
			"if you do not wait, the next step restarts all workers",
		auth.Retire: toServers,
	},
	auth.SecretsKey: {auth.Add: toSupervisors, auth.Use: toSubmitters, auth.Retire: toSupervisors},
}

func authRotateCommand() *cobra.Command {
	var k keysCluster
	cmd := &cobra.Command{
		Use: "rotate DIR KEY STEP", Short: "Replace the CA, the issuer or the key of secrets while jobs run",
		Long: `Rotate replaces one KEY: ca, issuer or secrets. That takes three steps, in this order:

  add      the cluster accepts the new key beside the old one
  use      the new key is used
  retire   the old key is accepted no more

Each step changes files in DIR, and tells you who needs them. Put them in place everywhere before the next step. Nimbus,
supervisors and workers read their files again by themselves; a NATS server does at SIGHUP. A step may be repeated.

"secrets retire" must reach the cluster: it first seals the secrets of all jobs for the new key. No worker restarts.`,
		Example: `  askback auth rotate keys ca add
  askback auth rotate keys ca use
  askback auth rotate keys ca retire`,
		Args: exactly(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			s := &session{out: cmd.OutOrStdout(), err: cmd.ErrOrStderr()}
			return k.rotate(cmd.Context(), s, args[0], auth.Key(args[1]), auth.Step(args[2]))
		},
	}
	k.bind(cmd)
	return cmd
}

func (k *keysCluster) rotate(ctx context.Context, s *session, dir string, key auth.Key, step auth.Step) error {
	over, err := auth.CheckStep(dir, key, step)
	if errors.Is(err, auth.ErrOptions) || errors.Is(err, auth.ErrStep) {
		return usage(err)
	} else if err != nil {
		return err
	}
	if over {
		s.say("the old key is retired already, and no file has changed")
		return s.failed
	}
	if key == auth.SecretsKey && step == auth.Retire {
		if err := k.reseal(ctx, s, dir); err != nil {
			return fmt.Errorf("the old key is not retired, since a job may still need it: %w", err)
		}
	}
	files, err := auth.Rotate(dir, key, step)
	if err != nil {
		return err
	}
	s.say("changed: %s", strings.Join(files, ", "))
	s.say("now %s", afterStep[key][step])
	if next := map[auth.Step]auth.Step{auth.Add: auth.Use, auth.Use: auth.Retire}[step]; next != "" {
		s.say("then run: askback auth rotate %s %s %s", dir, key, next)
	}
	return s.failed
}

// reseal seals the secrets of all jobs for the new key.
func (k *keysCluster) reseal(ctx context.Context, s *session, dir string) error {
	opener, public, err := auth.NextSecretsKey(dir)
	if err != nil {
		return err
	}
	return k.eachJob(ctx, dir, func(c *client.Client, r *cluster.Record) error {
		sealed, err := c.Reseal(ctx, r.Spec.Name, opener, public)
		if sealed {
			s.say("the secrets of %s are sealed for the new key", r.Spec.Name)
		}
		return err
	})
}
