package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/settings"
)

func authCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "auth", Short: "Make keys, credentials and certificates for a cluster", GroupID: groupCluster,
		Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(authInitCommand(), authAddCommand(), authRenewCommand(), authRotateCommand(),
		authRevokeCommand(), authUpgradeCommand(), authSecretsCommand())
	return cmd
}

func authInitCommand() *cobra.Command {
	var o auth.Options
	var servers []string
	var payload settings.Bytes = 1 << 20
	var json bool
	var pods podFlags
	cmd := &cobra.Command{
		Use: "init DIR", Short: "Make everything that a secured cluster needs, in a new directory",
		Long: `Init makes in one go the keys of a cluster, credentials for nimbus, for each supervisor and for people (view, operate,
admin), an authority with certificates for each NATS server, and their configurations. It says what each file is for,
who gets it, and what must be kept where no server can read it. Nothing is ever overwritten.

A server is a host, host:port or host:port:routeport; several names of one host are joined by "+". Take three, so that
one may fail.

With --kubernetes, servers and supervisors are the pods of a release of the Helm chart askback-cluster. "askback auth secrets"
then gives them their files.`,
		Example: `  askback auth init keys --servers n1.example.org,n2.example.org,n3.example.org --supervisors host-1,host-2
  askback auth init keys --servers 127.0.0.1:4222:6222,127.0.0.1:4223:6223,127.0.0.1:4224:6224 --supervisors a,b,c
  askback auth init keys --kubernetes streams/askback`,
		Args: exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, text := range servers {
				server, err := auth.ParseServer(text)
				if err != nil {
					return usage(err)
				}
				o.Servers = append(o.Servers, server)
			}
			if err := pods.fit(cmd, &o); err != nil {
				return usage(err)
			}
			o.MaxPayload = int(payload)
			made, err := auth.Init(args[0], o)
			if err != nil {
				return err
			}
			s := &session{json: json, out: cmd.OutOrStdout()}
			return s.print(made, func() { _, s.failed = fmt.Fprint(s.out, made) })
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringSliceVar(&servers, "servers", []string{"127.0.0.1"}, "where the NATS servers are")
	flags.StringSliceVar(&o.Supervisors, "supervisors", nil, "names of the supervisors")
	flags.StringVar(&o.Prefix, "prefix", natscluster.DefaultPrefix, "the beginning of all subjects, streams and buckets of the cluster")
	flags.DurationVar(&o.Validity, "validity", 365*24*time.Hour, `how long the servers' certificates hold; "askback auth renew" makes new ones`)
	flags.DurationVar(&o.UserValidity, "user-validity", auth.UserValidity, `how long credentials hold; "askback auth renew" makes new ones`)
	flags.Var(&payload, "max-payload", "the longest message that the servers take")
	flags.IntVar(&o.MaxConnections, "max-connections", 4096, "how many clients each server takes; workers may have three quarters of them")
	flags.StringVar(&o.Installed, "installed", "", "directory in which each server's files will lie on its host (default: DIR)")
	flags.StringVar(&o.StoreDir, "store", "", `directory in which servers keep their streams (default: "store" in --installed)`)
	pods.bind(cmd)
	flags.BoolVar(&json, "json", false, "print JSON")
	return cmd
}

func authAddCommand() *cobra.Command {
	var prefix, role string
	var validity time.Duration
	cmd := &cobra.Command{
		Use: "add DIR NAME", Short: "Make credentials for one more supervisor or user",
		Long: `Add makes credentials in the directory that init has made, with the account's key in its directory offline.
It overwrites a file only if those credentials are revoked. All nimbuses share the file nimbus.creds, whatever NAME is.`,
		Example: "  askback auth add keys host-3\n  askback auth add keys alice --role operate",
		Args:    exactly(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var made auth.File
			if role == "supervisor" {
				made, err = auth.AddSupervisor(args[0], natscluster.Subjects(prefix), args[1], validity)
			} else if role == "nimbus" {
				made, err = auth.AddNimbus(args[0], natscluster.Subjects(prefix), validity)
			} else {
				var r cluster.Role
				if r, err = cluster.ParseRole(role); err != nil {
					return usage(fmt.Errorf("--role: want supervisor, nimbus, view, operate or admin, not %.40q", role))
				}
				made, err = auth.AddUser(args[0], natscluster.Subjects(prefix), args[1], r, validity)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", made.Path, made.What)
			return err
		},
	}
	cmd.Flags().StringVar(&role, "role", "supervisor", "the kind of name: supervisor, nimbus, or a user of role view, operate or admin")
	cmd.Flags().DurationVar(&validity, "user-validity", auth.UserValidity, "how long they hold")
	cmd.Flags().StringVar(&prefix, "prefix", natscluster.DefaultPrefix, "the prefix of the cluster")
	return cmd
}

func authRenewCommand() *cobra.Command {
	var validity, users time.Duration
	cmd := &cobra.Command{
		Use: "renew DIR", Short: "Make new certificates for the NATS servers, and credentials that hold longer",
		Long: `Renew replaces the servers' certificates and their keys. Put them where the servers have theirs, and send each server
SIGHUP: connections stay up. It replaces the credentials that lie in the directory by some that hold longer, with the same
keys. Give each to its owner; a running nimbus or supervisor reads its file again when the old ones end.`,
		Args: exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			files, err := auth.Renew(args[0], validity)
			if err != nil {
				return err
			}
			more, err := auth.RenewUsers(args[0], users, time.Now())
			if err == nil {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "renewed: "+strings.Join(append(files, more...), ", "))
			}
			return err
		},
	}
	cmd.Flags().DurationVar(&validity, "validity", 365*24*time.Hour, "how long the certificates hold")
	cmd.Flags().DurationVar(&users, "user-validity", auth.UserValidity, "how long the credentials hold")
	return cmd
}
