package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/savepoint"
)

func submitCommand() *cobra.Command {
	var c clientFlags
	var s client.Submission
	var secrets []string
	var from string
	var chosen choiceFlags
	cmd := &cobra.Command{
		Use: "submit BINARY", Short: "Run a topology program on the cluster", GroupID: groupTopologies,
		Long: `Submit uploads a topology program and runs it on the cluster until its input has ended, or until it is killed. The
program is an executable whose main calls cli.Main ("askback new" writes one). It is run here for its description, so
it must run on this machine too. Arguments after -- are given to it, here and on every worker.

With --from, it begins with the state and the positions of a savepoint ("askback savepoint"). The file is checked, and the plan of
changes is printed, before anything is uploaded. State that no step takes stays dormant, unless --drop-state or --rename-state names it.

With --resume, the topology of that name goes on from its log with this program, in the workers that it has. It is
drained first, so any function may change; if it cannot be within 30 s, it goes on as it was and the submission is refused.
A topology that has failed goes on without a drain, at the very tuple that failed. The plan must be the same. It keeps
the secrets that are not given again, and without -- its arguments. "askback upgrade" takes any plan.

Passwords and the like belong into --secret-file, and not into arguments, which all users who may describe the topology can
read: they are sealed here with --secrets-key, and only supervisors can open them.

It is uploaded once: the cluster knows programs by their SHA-256. The program does the same by itself: ./wordcount submit`,
		Example: `  askback submit ./wordcount --name words --workers 2
  askback submit ./wordcount --name words --resume
  askback submit ./wordcount --from words.savepoint
  askback submit ./wordcount --inactive -- --strategy barrier`,
		Args: func(cmd *cobra.Command, args []string) error {
			if n := cmd.ArgsLenAtDash(); n >= 0 {
				s.Args, args = args[n:], args[:n]
			}
			return exactly(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if s.Name != "" {
				if err := topologyName(s.Name); err != nil {
					return err
				}
			}
			var err error
			if s.Secrets, err = secretFiles(secrets); err != nil {
				return usage(err)
			}
			if s.Workers < 1 {
				return usage(fmt.Errorf("--workers %d: want 1 or more", s.Workers))
			}
			if err := cluster.CheckTaskLogSize(s.TaskLogSize); err != nil {
				return usage(fmt.Errorf("--task-log-size: %w", err))
			}
			if s.NoDrain && !s.Resume {
				return usage(errors.New("--no-drain is for --resume"))
			}
			choices, err := chosen.parse()
			if err != nil {
				return usage(err)
			}
			if from == "" && (cmd.Flags().Changed("from") || !choices.IsZero()) {
				return usage(errors.New("--from needs a file, and --drop-state, --keep-state, --rename-state and --write-again need --from"))
			}
			s.Path, s.Progress = args[0], moving(cmd.ErrOrStderr(), "uploaded")
			s.Draining = func() { fmt.Fprintln(cmd.ErrOrStderr(), "draining …") }
			return c.connected(cmd, func(session *session) (err error) {
				s.Tell = session.tell
				var r *cluster.Record
				if from != "" {
					r, err = session.submitFrom(cmd.Context(), s, savepoint.File(from), choices)
				} else {
					r, err = session.Submit(cmd.Context(), s)
				}
				if err != nil {
					return err
				}
				view.WriteWarnings(cmd.ErrOrStderr(), r)
				return session.print(view.OfRecord(r), func() {
					if text := view.DrainText(r); text != "" {
						fmt.Fprintln(cmd.ErrOrStderr(), text)
					}
					if r.Shortage != "" {
						fmt.Fprintln(cmd.ErrOrStderr(), printable("short: "+r.Shortage))
					}
					session.say("%s is %s with %s in %s; \"askback describe %s\" shows its workers and tasks", r.Instance, r.Status,
						numeral.Plural(len(r.Spec.Tasks()), "task"), numeral.Plural(len(r.Placement), "worker"), r.Spec.Name)
				})
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&s.Name, "name", "", "its name in the cluster (default: the program's own)")
	flags.IntVar(&s.Workers, "workers", 1, "how many worker processes to spread its tasks over")
	flags.StringSliceVar(&s.Tags, "tags", nil, "only on supervisors that have these tags")
	flags.Var((*settings.Bytes)(&s.TaskLogSize), "task-log-size", "room of its log in the servers' store (default: nimbus's --task-log-size)")
	flags.BoolVar(&s.Inactive, "inactive", false, `let its spouts wait for "askback activate"`)
	bindSecrets(cmd, &secrets, &s)
	flags.StringVar(&from, "from", "", "begin with the state of this savepoint `file` or s3:// address")
	chosen.bind(cmd)
	flags.BoolVar(&s.Resume, "resume", false, "the topology of that name goes on from its log with this program")
	flags.BoolVar(&s.NoDrain, "no-drain", false, "with --resume: do not drain first; the program must emit the same for the tuples under way")
	for _, other := range []string{"from", "workers", "tags", "inactive", "task-log-size"} {
		cmd.MarkFlagsMutuallyExclusive("resume", other)
	}
	c.bind(cmd)
	return cmd
}

// submitFrom prints the plan of changes from a savepoint to a program, and submits both.
func (s *session) submitFrom(ctx context.Context, program client.Submission, from savepoint.File, choices savepoint.Choices) (*cluster.Record, error) {
	m, err := client.PlanStart(ctx, program, from, choices)
	if err != nil {
		return nil, err
	}
	if s.json {
		fmt.Fprint(s.err, m.Changes)
	} else {
		fmt.Fprint(s.out, m.Changes)
	}
	done, err := s.Move(ctx, m, s.doing)
	if err != nil {
		return nil, err
	}
	return done.Record, nil
}

// bindSecrets adds the flags of a program's secrets.
func bindSecrets(cmd *cobra.Command, files *[]string, s *client.Submission) {
	flags := cmd.Flags()
	flags.StringArrayVar(files, "secret-file", nil, "a secret, `NAME=PATH`, which the program gets by askback.Secret(NAME); repeatable. It is sealed for supervisors")
	flags.StringVar(&s.SecretsKey, "secrets-key", os.Getenv(client.SecretsKeyVariable), "the `file` secrets.pub, with which secrets are sealed (or "+client.SecretsKeyVariable+")")
}

// secretFiles reads NAME=PATH of each secret.
func secretFiles(all []string) (map[string]string, error) {
	files := map[string]string{}
	for _, text := range all {
		name, path, err := client.SecretFile(text)
		if err != nil {
			return nil, err
		}
		files[name] = path
	}
	return files, nil
}

// moving prints the progress of an upload or a download that takes long, a line each second.
func moving(out io.Writer, verb string) func(done, all int64) {
	reported := time.Now()
	return func(done, all int64) {
		if time.Since(reported) > time.Second && all > 0 {
			reported = time.Now()
			fmt.Fprintf(out, "%s %.0f of %.0f MB\n", verb, float64(done)/1e6, float64(all)/1e6)
		}
	}
}
