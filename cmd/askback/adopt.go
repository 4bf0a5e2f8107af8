package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
)

func adoptCommand() *cobra.Command {
	o := &oneTopology{
		use: "adopt NAME", short: "Sign a topology's program in place of a user who leaves",
		long: `Supervisors start no program whose signer is revoked. Adopt makes you the signer of the topology's
program, with its arguments, and of the one that a rollback returns to. You need neither the program's file nor its
secrets, and no worker restarts. It works before and after the revocation.

You vouch for code that somebody else has built. If you do not trust it, upgrade to a build of your own instead.`,
		example: `  askback adopt wordcount`,
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := s.Adopt(ctx, args[0])
		return s.changed(r, err, func() {
			s.say("you have signed program %.12s of %s", r.Artefact.SHA256, args[0])
			if r.Previous != nil {
				s.say("and program %.12s, to which a rollback returns", r.Previous.Artefact.SHA256)
			}
			if r.Status == cluster.Failed {
				s.say("it has failed: \"askback activate %s\" tries again", args[0])
			}
		})
	}
	return o.command()
}
