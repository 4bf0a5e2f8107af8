package worker

import (
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/topology"
)

// Describe returns a topology program's description of its topology. Nimbus places its tasks, and workers must agree
// with it. The name is the program's own; a submission may give another.
func Describe(b *topology.Builder, strategyName string, settings recovery.Config, frameSize int) (*cluster.Spec, error) {
	return DescribeFor(b, strategyName, settings, frameSize, nil, savepoint.Choices{})
}

// DescribeFor is Describe with Spec.Changes for some state, unless that is nil.
func DescribeFor(b *topology.Builder, strategyName string, settings recovery.Config, frameSize int, state *savepoint.Manifest, choices savepoint.Choices) (*cluster.Spec, error) {
	s, err := strategies.Named(strategyName)
	if err != nil {
		return nil, err
	}
	plan, err := b.BuildWith(s.Extension, described(s))
	if err != nil {
		return nil, err
	}
	spec := SpecOf(plan, s)
	spec.Settings, spec.FrameSize = settingsOf(&settings), frameSize
	if err := spec.Check(); err != nil {
		return nil, fmt.Errorf("describe: %w", err)
	}
	if state != nil {
		spec.Changes = task.Compare(plan, state, choices)
	}
	return spec, nil
}

// SpecOf returns the description of a plan, without settings.
func SpecOf(plan *topology.Plan, s *strategies.Implementation) *cluster.Spec {
	spec := &cluster.Spec{
		Name: plan.Name, Runtime: cluster.Runtime, Plan: plan.Version, Layout: plan.Layout(), Strategy: s.String(),
	}
	for _, format := range rules.Formats() {
		spec.Versions = append(spec.Versions, cluster.Version{Format: format, Plan: plan.VersionUnder(int(rules.OfFormat(format)))})
	}
	spec.Warnings = plan.Warnings()
	if err := plan.Refusal(); err != nil {
		spec.Refusal = err.Error()
	}
	channels := uint32(0)
	for _, o := range plan.Operators {
		described := cluster.Operator{
			Name: o.Name, Spout: o.Spout != nil, System: o.System, Parallel: o.Parallel,
			CPU: o.CPU, Memory: o.Memory, Log: s.Keeps(o), Standby: o.Standby, Display: cluster.Display(o.Display()),
		}
		if o.Disk != nil {
			described.Cache = o.Disk.Memory()
		}
		for _, stream := range o.Streams {
			described.Streams = append(described.Streams, cluster.Stream{Name: stream.Name, Fields: stream.Fields.Names()})
			for _, e := range stream.Edges {
				spec.Edges = append(spec.Edges, cluster.Edge{
					From: o.Name, Stream: stream.Name, To: e.To.Name, Grouping: e.Grouping.String(), Targets: e.Targets(), First: channels,
					Routing: e.Routing(), EndsOrder: e.EndsOrder(),
				})
				channels += uint32(o.Parallel * e.Targets())
			}
		}
		spec.Operators = append(spec.Operators, described)
	}
	return spec
}

// described returns the strategy as operators see it in a cluster.
func described(s *strategies.Implementation) bolt.Strategy {
	d := s.Described()
	d.InCluster = true
	return d
}
