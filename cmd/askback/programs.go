package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
)

func programsCommand() *cobra.Command {
	var c clientFlags
	var q cluster.ProgramsRequest
	var dry bool
	cmd := &cobra.Command{
		Use: "programs", Short: "Show uploaded programs, and remove those that no topology has", GroupID: groupCluster, Args: exactly(0),
		Long: `Programs shows the programs in the object store of the cluster: who uploaded each, and which topologies have it. With
--remove it removes those that no topology has; nimbus does so by itself a day after the upload (--keep-programs of nimbus).
A program that is submitted at the same time stays, or is uploaded once more.`,
		Example: `  askback programs --remove --dry-run            what would be removed
  askback programs --remove --by anna            only what anna has uploaded`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dry && !q.Remove {
				return usage(fmt.Errorf("--dry-run shows what --remove would do: give both"))
			}
			q.Unused = q.Remove
			q.Remove = q.Remove && !dry
			return c.connected(cmd, func(s *session) error {
				r, err := s.Programs(cmd.Context(), q)
				if err != nil {
					return err
				}
				return s.print(view.OfPrograms(r), func() { writePrograms(s, r, dry) })
			})
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.Flags().BoolVar(&q.Remove, "remove", false, "remove the programs that no topology has")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "with --remove: only show what it would remove")
	cmd.Flags().StringVar(&q.By, "by", "", "only programs that this `user` has uploaded")
	c.bind(cmd)
	return cmd
}

func writePrograms(s *session, r *cluster.ProgramsReply, dry bool) {
	var rows [][]string
	for _, p := range r.Programs {
		state := strings.Join(p.Topologies, ", ")
		switch {
		case p.Removed:
			state = "removed"
		case dry:
			state = "would be removed"
		}
		rows = append(rows, []string{fmt.Sprintf("%.12s", p.SHA256), size(p.Size), ago(p.Uploaded), p.By, state})
	}
	if len(rows) == 0 {
		s.say("no such program is in the object store")
	} else {
		s.table([]string{"PROGRAM", "SIZE", "UPLOADED", "BY", "TOPOLOGIES"}, rows)
	}
}
