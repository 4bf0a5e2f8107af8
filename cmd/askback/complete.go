package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
)

// completionTime is how long a completion may take.
const completionTime = time.Second

// completing completes with names that come from a cluster, and with nothing if there is none.
func (c *clientFlags) completing(cmd *cobra.Command, names func(ctx context.Context, s *session) []string) (all []string, _ cobra.ShellCompDirective) {
	ctx, stop := context.WithTimeout(context.Background(), completionTime)
	defer stop()
	c.timeout = completionTime
	_ = c.connected(cmd, func(s *session) error {
		all = names(ctx, s)
		return nil
	})
	return all, cobra.ShellCompDirectiveNoFileComp
}

// completion completes the name of a topology, and then the argument after it.
func (o *oneTopology) completion(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return o.completing(cmd, func(ctx context.Context, s *session) (names []string) {
		if len(args) > 0 {
			if o.complete == nil || topologyName(args[0]) != nil {
				return nil
			}
			return o.complete(s, ctx, args[0])
		}
		return topologies(ctx, s)
	})
}

// nameThenFile completes the name of a topology, and then files.
func (c *clientFlags) nameThenFile(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return c.completing(cmd, topologies)
}

// topologies completes the name of a topology.
func topologies(ctx context.Context, s *session) (names []string) {
	list, err := s.List(ctx)
	if err != nil {
		return nil
	}
	for _, t := range list.Topologies {
		names = append(names, t.Name+"\t"+printable(string(t.Status)))
	}
	return names
}

// tasksOf completes the name of a task of a topology.
func tasksOf(s *session, ctx context.Context, name string) (tasks []string) {
	for _, t := range s.specOf(ctx, name).Tasks() {
		tasks = append(tasks, t.String())
	}
	return tasks
}

// operatorsOf completes the name of an operator of a topology.
func operatorsOf(s *session, ctx context.Context, name string) (operators []string) {
	for _, o := range s.specOf(ctx, name).Operators {
		operators = append(operators, o.Name)
	}
	return operators
}

// edgesOf completes an edge of a topology, in the form of tap.
func edgesOf(s *session, ctx context.Context, name string) (edges []string) {
	for _, e := range s.specOf(ctx, name).Edges {
		edges = append(edges, client.RouteOf(&e).String()+"\t"+printable(e.Grouping))
	}
	return edges
}

// specOf returns that of a topology; an empty one if there is nothing to complete with.
func (s *session) specOf(ctx context.Context, name string) *cluster.Spec {
	if d, err := s.Describe(ctx, name); err == nil {
		return &d.Record.Spec
	}
	return &cluster.Spec{}
}
