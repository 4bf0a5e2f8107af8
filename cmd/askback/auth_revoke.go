package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
)

func authRevokeCommand() *cobra.Command {
	var k keysCluster
	cmd := &cobra.Command{
		Use: "revoke DIR NAME", Short: "Revoke the credentials of a person, a supervisor or nimbus",
		Long: `Revoke makes the servers refuse credentials, and nimbus and supervisors refuse programs that their
owner has signed. NAME is that of the file without ".creds", or a user's public key. It needs the operator's key in the
directory offline, and changes the configuration of each server and the file trust.

It then asks the cluster which jobs that user has signed. Keep those with "askback adopt".

Copy the files to where they belong, and send each server SIGHUP: it closes the user's connections. Nimbus and
supervisors read trust again by themselves.`,
		Example: "  askback auth revoke keys user-alice\n  askback auth revoke keys supervisor-host-3",
		Args:    exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			files, err := auth.Revoke(args[0], args[1], time.Now())
			if err != nil {
				return err
			}
			s := &session{out: cmd.OutOrStdout(), err: cmd.ErrOrStderr()}
			s.say("changed: %s; put them in place, and send the servers SIGHUP", strings.Join(files, ", "))
			if err := k.nameRevokedJobs(cmd.Context(), s, args[0]); err != nil {
				s.tell("warning: the cluster cannot be asked which jobs this stops (" + err.Error() + "); " +
					`"askback list" shows them once nimbus has the file trust, and "askback adopt" keeps them`)
			}
			return s.failed
		},
	}
	k.bind(cmd)
	return cmd
}

// nameRevokedJobs prints the jobs whose signer a directory revokes.
func (k *keysCluster) nameRevokedJobs(ctx context.Context, s *session, dir string) error {
	revoked, err := auth.Revoked(dir)
	if err != nil {
		return err
	}
	none := true
	err = k.eachJob(ctx, dir, func(_ *client.Client, r *cluster.Record) error {
		switch name := r.Spec.Name; {
		case slices.Contains(revoked, r.Artefact.Signer):
			s.say("job %s has a revoked signer, and stops at the next start of a worker; "+
				"to keep it: askback adopt %[1]s", name)
		case r.Previous != nil && slices.Contains(revoked, r.Previous.Artefact.Signer):
			s.say("job %s runs on, but cannot be rolled back; to allow that: askback adopt %[1]s", name)
		default:
			return nil
		}
		none = false
		return nil
	})
	if err == nil && none {
		s.say("no job has a revoked signer")
	}
	return err
}
