package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/askback/askback/internal/cluster/auth"
)

// podFlags are the flags of "auth init" for the Helm chart.
type podFlags struct {
	release              string
	servers, supervisors int
}

func (p *podFlags) bind(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&p.release, "kubernetes", "", "make them for the `NAMESPACE/RELEASE` of the Helm chart askback-cluster")
	flags.IntVar(&p.servers, "server-pods", 3, "with --kubernetes: the chart's server.replicas, 1, 3 or 5")
	flags.IntVar(&p.supervisors, "supervisor-pods", 16, "with --kubernetes: the most that the chart's supervisor.replicas will be")
	for _, set := range []string{"servers", "supervisors", "prefix", "installed", "store"} {
		cmd.MarkFlagsMutuallyExclusive("kubernetes", set)
	}
}

func (p *podFlags) fit(cmd *cobra.Command, o *auth.Options) error {
	if given := cmd.Flags().Changed; !given("kubernetes") {
		if given("server-pods") || given("supervisor-pods") {
			return errors.New("--server-pods and --supervisor-pods need --kubernetes")
		}
		return nil
	}
	r, err := auth.ParseRelease(p.release)
	if err != nil {
		return fmt.Errorf("--kubernetes: %w", err)
	}
	return r.Fit(o, p.servers, p.supervisors)
}

func authSecretsCommand() *cobra.Command {
	const use = "askback auth secrets keys | kubectl apply --server-side -f -"
	return &cobra.Command{
		Use: "secrets DIR", Short: "Print the Kubernetes Secrets for the Helm chart of a cluster",
		Long: `Secrets prints three Secrets from a directory that "init --kubernetes" has made: for the servers, the nimbuses and the
supervisors, each with the files of that role. The offline keys and people's credentials are in none. Apply them again after
add, renew and revoke. Kubectl needs --server-side, because the servers' Secret is too large for its annotation. If it
says that the type is immutable, the release has the keys of another directory.`,
		Example: "  " + use,
		Args:    exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out, ok := cmd.OutOrStdout().(*os.File); ok && term.IsTerminal(int(out.Fd())) {
				return usage(errors.New("the Secrets hold private keys, and are not printed to a terminal: " + use))
			}
			manifest, err := auth.Secrets(args[0])
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s\n", manifest)
			}
			return err
		},
	}
}
